import Configuration
import Core
import Networking
import Replicas
import Synchronization
import System

/// The threads that read logs for clients, and the reads that were too slow for their fetch. Thread-safe.
final class DiskReaders: Sendable {
    private struct Queues {
        let inSync: ReadQueue
        let others: ReadQueue
    }

    /// Half of the threads of `Disk.reads`. Followers in the ISR have a half of their own, because producers wait for them. The
    /// cold reads of consumers and new replicas take only the other half.
    private static let threadsPerQueue = 4
    /// How often the result of a late read is dropped if no fetch has come for it.
    private static let expiryInterval = Interval.seconds(5)

    /// For the records that wait for consumers to read their sockets.
    let unsentMemory: SendMemory
    private let storageWork: StorageWork
    private let queues: [ObjectIdentifier: Queues]
    /// For the late reads of consumers. Further fetches wait for their disks.
    private let lateMemory: SendMemory
    /// By connection.
    private let late = Mutex<[UInt64: [DiskRead]]>([:])
    /// Spares fetches the lock while all disks are fast.
    private let lateCount = Atomic(0)

    init(_ storageWork: StorageWork, memory: MemoryShares) {
        self.unsentMemory = SendMemory(capacity: memory[.unsentRecords])
        self.lateMemory = SendMemory(capacity: memory[.lateReads])
        self.storageWork = storageWork
        var queues: [ObjectIdentifier: Queues] = [:]
        for disk in storageWork.disks {
            queues[ObjectIdentifier(disk)] = Queues(
                inSync: ReadQueue(pool: disk.reads, threadCountMax: Self.threadsPerQueue),
                others: ReadQueue(pool: disk.reads, threadCountMax: Self.threadsPerQueue))
        }
        self.queues = queues
    }

    var diskCount: Int { self.queues.count }

    /// - Parameter isInSync: whether the reader is a follower in the ISR.
    func queue(of replica: Partition, isInSync: Bool = false) -> ReadQueue {
        guard let queues = self.queues[ObjectIdentifier(self.storageWork.disk(of: replica))] else {
            preconditionFailure("the disks of a broker do not change")
        }
        return isInSync ? queues.inSync : queues.others
    }

    /// Keeps a read for the next fetches of a connection. Returns false if the account has no memory left. Only on `loop`.
    ///
    /// - Parameter account: nil for a follower. There are few followers, so their memory is not counted.
    func keep(_ read: DiskRead, for connection: UInt64, of account: Account?, on loop: EventLoop) -> Bool {
        let reservation = account.flatMap { self.lateMemory.reserve(read.lateByteCount, for: $0) }
        guard account == nil || reservation != nil else { return false }
        self.late.withLock { late in
            late[connection, default: []].append(read)
            self.lateCount.add(1, ordering: .relaxed)
        }
        read.markLate(with: reservation)
        self.expireLater(read, of: connection, on: loop)
        return true
    }

    func lateReads(of connection: UInt64) -> [DiskRead] {
        guard self.lateCount.load(ordering: .relaxed) > 0 else { return [] }
        return self.late.withLock { $0[connection] ?? [] }
    }

    func forget(_ read: DiskRead, of connection: UInt64) {
        self.late.withLock { late in
            guard var reads = late[connection], let index = reads.firstIndex(where: { $0 === read })
            else { return }
            reads.remove(at: index)
            late[connection] = reads.isEmpty ? nil : reads
            self.lateCount.subtract(1, ordering: .relaxed)
        }
    }

    /// Releases all reads, like the exit of a process.
    func abandon() {
        for queues in self.queues.values {
            queues.inSync.abandon()
            queues.others.abandon()
        }
        let reads = self.late.withLock { exchange(&$0, with: [:]) }
        for read in reads.values.joined() { read.ended.abandon() }
    }

    private func expireLater(_ read: DiskRead, of connection: UInt64, on loop: EventLoop) {
        _ = loop.schedule(after: Self.expiryInterval) { [weak read] in
            guard let read else { return }
            guard read.results != nil else { return self.expireLater(read, of: connection, on: loop) }
            self.forget(read, of: connection)
        }
    }
}
