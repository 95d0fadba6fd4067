import Core
import Log
import Replicas
import Replication
import Synchronization
import System
import Wire

/// Batches of a leader's log below its last stable offset. The last one may be incomplete.
struct LogChunk: Sendable {
    var bytes: ByteSlice
    var aborted: AbortedRecords
    /// How far compaction had come after the read.
    var compactedEnd: Offset = 0

    static var empty: LogChunk { LogChunk(bytes: ByteSlice.empty, aborted: AbortedRecords([])) }
}

extension LogChunk {
    /// Reads a chunk as a consumer would, on the threads of the replica's disk.
    final class Read: Sendable {
        enum Outcome: Sendable {
            case chunk(LogChunk)
            case refused(ErrorCode)
            case timedOut
        }

        private struct Waiter {
            let completion: @Sendable (Outcome) -> Void
        }

        private let partition: Partition
        private let fetch: ConsumerFetch
        private let services: TableJob.Services
        private let waiter = Mutex<Waiter?>(nil)

        private static let bytesMax = 1 << 20
        /// A disk or a store that hangs must not keep the other tables from their turn.
        private static let timeout = Interval.seconds(10)
        /// Tables have one share of the memory for reads from the store.
        private static let account = Account(of: "__apus_tables")

        init(_ partition: Partition, from offset: Offset, in epoch: LeaderEpoch, _ services: TableJob.Services) {
            self.partition = partition
            self.fetch = ConsumerFetch(
                fetchOffset: offset, currentLeaderEpoch: epoch, lastFetchedEpoch: nil, isolation: .lastStable,
                mayReadFollower: false)
            self.services = services
        }

        /// Calls `completion` once, on any thread.
        func start(completion: @escaping @Sendable (Outcome) -> Void) {
            self.waiter.withLock { $0 = Waiter(completion: completion) }
            let loop = self.services.loop
            loop.execute { _ = loop.schedule(after: Self.timeout) { self.end(.timedOut) } }
            self.enqueue()
        }

        private func end(_ outcome: Outcome) { self.waiter.withLock { $0.take() }?.completion(outcome) }

        private func enqueue() {
            self.services.tier.services.storageWork.disk(of: self.partition).reads.enqueue { self.perform() }
        }

        private func perform() {
            guard self.waiter.withLock({ $0 != nil }) else { return }
            var pass = ColdPass(account: Self.account)
            let budget = FetchBudget(bytesMax: Self.bytesMax, minOneBatch: true)
            var reply = self.services.coldReads.fetch(self.fetch, from: self.partition, budget: budget, pass: &pass)
            if let signal = pass.signals.first { return signal.notify(UInt64.max) { self.enqueue() } }
            reply.findRecords()
            guard !reply.awaitsRepair else { return self.end(.timedOut) }
            guard reply.error == .noError else { return self.end(.refused(reply.error)) }
            var bytes = ByteSlice.empty
            if case .file(let region) = reply.records, region.count > 0 {
                let storage = ByteStorage(toFill: region.count)
                let room = UnsafeMutableRawBufferPointer(start: storage.base, count: region.count)
                guard region.owner.readRegion(into: room, at: region.offset) == region.count else {
                    return self.end(.refused(.kafkaStorageError))
                }
                bytes = ByteSlice(storage: storage, start: 0, count: region.count)
            }
            // As a follower, the replica may have replaced these bytes during the read.
            guard let source = self.partition.tableSource, source.leaderEpoch == self.fetch.currentLeaderEpoch else {
                return self.end(.refused(.notLeaderOrFollower))
            }
            let aborted = AbortedRecords(reply.abortedTransactions ?? [])
            self.end(.chunk(LogChunk(bytes: bytes, aborted: aborted, compactedEnd: source.compactedEnd)))
        }
    }
}
