import ApusCore
import ColdReads
import EventLoop
import Networking
import Replicas
import Synchronization

/// The threads that read logs for clients, and the reads that were too slow for their fetch. Thread-safe.
final class DiskReaders: Sendable {
    private struct Queues {
        let inSync: ReadQueue
        let others: ReadQueue
    }

    private struct LateRead {
        let read: DiskRead
        /// Nil for a follower. There are few followers, so their memory is not counted.
        let account: Account?
    }

    private struct LateReads {
        var byConnection: [UInt64: [LateRead]] = [:]
        var memory = SharedBudget(limit: DiskReaders.lateBytesMax)
    }

    /// Half of the threads of `Disk.reads`. Followers in the ISR have a half of their own, because producers wait for them. The
    /// cold reads of consumers and new replicas take only the other half.
    private static let threadsPerQueue = 4
    /// The memory for the late reads of consumers. Further fetches wait for their disks.
    private static let lateBytesMax = 128 << 20
    /// How often the result of a late read is dropped if no fetch has come for it.
    private static let expiryInterval = Interval.seconds(5)

    private let storageWork: StorageWork
    private let queues: [ObjectIdentifier: Queues]
    private let late = Mutex(LateReads())
    /// Spares fetches the lock while all disks are fast.
    private let lateCount = Atomic(0)

    init(_ storageWork: StorageWork) {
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
    func keep(_ read: DiskRead, for connection: UInt64, of account: Account?, on loop: EventLoop) -> Bool {
        let isKept = self.late.withLock { late in
            if let account, !late.memory.take(read.lateByteCount, for: account) { return false }
            late.byConnection[connection, default: []].append(LateRead(read: read, account: account))
            self.lateCount.add(1, ordering: .relaxed)
            return true
        }
        guard isKept else { return false }
        read.markLate()
        self.expireLater(read, of: connection, on: loop)
        return true
    }

    func lateReads(of connection: UInt64) -> [DiskRead] {
        guard self.lateCount.load(ordering: .relaxed) > 0 else { return [] }
        return self.late.withLock { $0.byConnection[connection]?.map(\.read) ?? [] }
    }

    func forget(_ read: DiskRead, of connection: UInt64) {
        self.late.withLock { late in
            guard var reads = late.byConnection[connection], let index = reads.firstIndex(where: { $0.read === read })
            else { return }
            if let account = reads.remove(at: index).account { late.memory.add(-read.lateByteCount, for: account) }
            late.byConnection[connection] = reads.isEmpty ? nil : reads
            self.lateCount.subtract(1, ordering: .relaxed)
        }
    }

    /// Releases all reads, like the exit of a process.
    func abandon() {
        for queues in self.queues.values {
            queues.inSync.abandon()
            queues.others.abandon()
        }
        let reads = self.late.withLock { exchange(&$0.byConnection, with: [:]) }
        for late in reads.values.joined() { late.read.ended.abandon() }
    }

    private func expireLater(_ read: DiskRead, of connection: UInt64, on loop: EventLoop) {
        _ = loop.schedule(after: Self.expiryInterval) { [weak read] in
            guard let read else { return }
            guard read.results != nil else { return self.expireLater(read, of: connection, on: loop) }
            self.forget(read, of: connection)
        }
    }
}
