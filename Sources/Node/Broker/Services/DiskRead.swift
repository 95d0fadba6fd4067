import Core
import Log
import Networking
import Replicas
import Replication
import Synchronization
import Wire

/// All that one fetch needs from one disk, as one piece of work for a thread: searches, checks, conversions and copies.
///
/// A read is late when its fetch has gone on without it. A late read copies its records, so that a later response can have
/// them without waiting for the disk again.
final class DiskRead: Sendable {
    /// Fetches with the same key may get the same records.
    struct Key: Hashable, Sendable {
        let partition: TopicIDPartition
        let leaderEpoch: LeaderEpoch?
        /// A follower that serves consumers truncates its log after it has entered the new epoch.
        let truncations: Int
        let offset: Offset
        let bytesMax: Int32
        let isolation: FetchIsolation
        let version: Int16
    }

    struct Part: Sendable {
        /// The index among the partitions of the fetch.
        let index: Int
        let key: Key
        var reply: FetchReply
    }

    /// More than the default size of a response to a follower. The connection reads further records while it sends them.
    private static let copiedBytesMax = 16 << 20

    let queue: ReadQueue
    /// Fires when there are `results`.
    let ended = ColdSignal()
    /// The memory that the read may take if it is late.
    let lateByteCount: Int
    private let parts: [Part]
    private let share: SendMemory.Share?
    private let usesTLS: Bool
    private let loadsPages: Bool
    private let lateness = Mutex<(isLate: Bool, memory: SendMemory.Reservation?)>((false, nil))
    private let finished = Mutex<[Part]?>(nil)

    /// - Parameter loadsPages: whether records that are not copied are read into the page cache, so that a slow disk shows
    ///   before the response is fixed.
    /// - Parameter share: counts the copies, unless the read is late.
    init(_ parts: [Part], queue: ReadQueue, share: SendMemory.Share?, usesTLS: Bool, loadsPages: Bool) {
        self.parts = parts
        self.queue = queue
        self.share = share
        self.usesTLS = usesTLS
        self.loadsPages = loadsPages
        self.lateByteCount = min(Self.copiedBytesMax, parts.reduce(0) { $0 + $1.reply.byteCount })
    }

    /// Whether records of this size are better copied than sent with `sendfile`.
    static func copies(_ byteCount: Int, usesTLS: Bool) -> Bool { usesTLS || byteCount < FileRegion.sendfileBytesMin }

    /// Nil until the read has ended.
    var results: [Part]? { self.finished.withLock { $0 } }

    /// - Parameter memory: stays reserved until the read and all its copies are released.
    func markLate(with memory: SendMemory.Reservation?) { self.lateness.withLock { $0 = (true, memory) } }

    /// If the queue is full, the read ends at once with an error after which clients retry.
    func begin() {
        guard !self.queue.submit({ self.perform() }) else { return }
        var parts = self.parts
        for index in parts.indices { parts[index].reply.fail(.kafkaStorageError) }
        self.finish(parts)
    }

    private func perform() {
        var parts = self.parts
        var copiedBytes = 0
        func copyRecords(at index: Int, bytesMax: Int, share: SendMemory.Share?) {
            let count = parts[index].reply.byteCount
            guard parts[index].reply.records.needsDisk, copiedBytes + count <= bytesMax else { return }
            parts[index].reply.copyRecords(within: share)
            if !parts[index].reply.records.needsDisk { copiedBytes += count }
        }
        for index in parts.indices {
            parts[index].reply.convertRecords(within: self.share)
            parts[index].reply.locateRecords()
            if Self.copies(parts[index].reply.byteCount, usesTLS: self.usesTLS) || parts[index].reply.isCold {
                copyRecords(at: index, bytesMax: Self.copiedBytesMax, share: self.share)
            }
            parts[index].reply.findRecords()
            if self.loadsPages, case .file(let region) = parts[index].reply.records { region.load() }
        }
        let (isLate, memory) = self.lateness.withLock { $0 }
        for index in parts.indices where isLate {
            copyRecords(at: index, bytesMax: self.lateByteCount, share: nil)
            if let memory { parts[index].reply.cover(with: memory) }
        }
        self.finish(parts)
    }

    private func finish(_ parts: [Part]) {
        self.finished.withLock { $0 = parts }
        self.ended.fire()
    }
}
