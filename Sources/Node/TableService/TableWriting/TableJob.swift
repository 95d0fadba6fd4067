import Broker
import Core
import Metadata
import Replicas
import Schemas
import Serving
import Synchronization
import System
import Tables
import Wire

/// Why a job cannot go on now. A later job tries again.
struct TableWait: Error, CustomStringConvertible {
    /// Completes the sentence "The table waits, because ...".
    let description: String

    init(_ description: String) { self.description = description }
}

/// Runs the steps of a round or a merge, one after the other, on threads of low priority.
///
/// The last action of each step is to ask for the next one, or to end the job. A step that throws ends it too.
final class TableJob: Sendable {
    struct Services: Sendable {
        let tables: TableService
        let tier: RemoteTier
        let coldReads: ColdReads
        let registry: RegistryService
        let catalog: SchemaCatalog
        let access: AccessControl
        let loop: EventLoop
        let pool: BlockingPool
        let keys: KeyIndex
        let records: Counter
        let errorRows: Counter
        let readBytes: Counter
        let writtenBytes: Counter
    }

    struct Table: Equatable, Sendable {
        let id: TopicID
        let name: String
        let config: TableConfig
        /// Those that this broker leads; not empty.
        let partitions: [PartitionIndex]
        /// Whether the cluster has a schema registry.
        let hasRegistry: Bool
        /// Of the whole topic.
        let partitionCount: Int
        /// `QuorumLineage.plans`. Empty for a cloud topic, because all recoveries continue its log in the store.
        let plans: [String]
        let isCloud: Bool
        /// Whether no node runs release 0.4.0.
        let isUpgraded: Bool

        var ids: [TopicIDPartition] { self.partitions.map { TopicIDPartition(topicID: self.id, partition: $0) } }
    }

    typealias Step = @Sendable () throws -> Void
    typealias Completion = @Sendable (TranslationSchedule.Outcome, _ cause: String?) -> Void

    private struct Upload: Sendable {
        let files: [OutputFiles.Finished]
        let next: Step
    }

    let table: Table
    let services: Services
    let seed: UInt64
    private let scope = CancellationScope()
    private let completion: Completion
    /// When the job sent the request to the store for which it waits.
    private let askedAt = Mutex<Instant?>(nil)
    /// The files that wait for the check of the store. The check lasts as long as an outage, so `cancel` frees them.
    private let upload = Mutex<Upload?>(nil)

    private static let stallTime = Interval.seconds(3)

    /// - Parameter completion: runs on the loop.
    init(_ table: Table, _ services: Services, seed: UInt64, completion: @escaping Completion) {
        self.table = table
        self.services = services
        self.seed = seed
        self.completion = completion
    }

    var now: Instant { self.services.loop.clock.monotonic }

    var isCancelled: Bool { self.scope.isCancelled }

    /// No further step begins, and the completion is not called. Call it on the loop.
    func cancel() {
        self.scope.cancel()
        _ = self.upload.withLock { $0.take() }
    }

    /// Why the job has made no progress for a while.
    func stall(at now: Instant) -> String? {
        guard let askedAt = self.askedAt.withLock({ $0 }), now >= askedAt + Self.stallTime else { return nil }
        return "the object store is slow or fails; the broker's log has its errors"
    }

    func run(_ step: @escaping Step) {
        self.askedAt.withLock { $0 = nil }
        self.services.pool.enqueue {
            guard !self.scope.isCancelled else { return }
            do {
                try step()
            } catch {
                self.fail(error)
            }
        }
    }

    func end(_ outcome: TranslationSchedule.Outcome, cause: String? = nil) {
        self.services.loop.execute {
            guard !self.scope.isCancelled else { return }
            self.scope.cancel()
            self.completion(outcome, cause)
        }
    }

    func fail(_ error: any Error) {
        // Another commit came first, which needs no operator.
        let isStale = (error as? TableRefusal) == TableRefusal.stale
        self.end(.failed, cause: isStale ? nil : "\(error)")
    }

    /// Downloads a file of the table, and passes the result of `take` to `next`. `take` must not ask for a step.
    func get<Value>(
        _ key: TableKey, take: @escaping @Sendable (ByteSlice) throws -> Value,
        then next: @escaping @Sendable (Value) throws -> Void
    ) {
        self.noteRequest()
        self.services.tier.objects.get(key.description, lane: .tables, for: self.scope) { bytes in
            self.run {
                guard let bytes else { throw TableWait("the object store lacks \(key); restore it from a copy") }
                let value: Value
                do { value = try take(bytes) } catch { throw TableWait("\(key) cannot be read: \(error)") }
                try next(value)
            }
        }
    }

    /// Downloads the delete file of a data file, if `files` has one.
    func getDeletes(
        of file: TableFile, among files: [TableFile],
        then next: @escaping @Sendable (OutputFiles.Deletes) throws -> Void
    ) {
        guard let key = files.first(where: { $0.referencedFile == file.key })?.key else {
            return self.run { try next(OutputFiles.Deletes()) }
        }
        self.get(
            key, take: { OutputFiles.Deletes(file: key, rows: try OutputFiles.deletedRows(in: $0, of: file)) },
            then: next)
    }

    /// The files survive the loss of all brokers when `next` runs. Until a commit names them, they are orphans.
    func put(_ files: [OutputFiles.Finished], then next: @escaping Step) {
        guard !files.isEmpty else { return self.run(next) }
        self.noteRequest()
        let tier = self.services.tier
        let upload = Upload(files: files, next: next)
        self.upload.withLock { $0 = self.isCancelled ? nil : upload }
        // A broker with another store than the coordinator's would commit files that no reader finds.
        tier.loop.execute { tier.verifyIdentity { self.storeVerified() } }
    }

    private func storeVerified() {
        guard let upload = self.upload.withLock({ $0.take() }) else { return }
        self.put(rest: upload.files[...], then: upload.next)
    }

    /// Few at a time, so that the requests of other jobs do not wait long.
    private func put(rest: ArraySlice<OutputFiles.Finished>, then next: @escaping Step) {
        guard !rest.isEmpty else { return self.run(next) }
        self.noteRequest()
        let group = rest.prefix(ObjectLane.tables.width)
        let objects: [(key: String, parts: [ByteSlice])] = group.map { ($0.file.key.description, [$0.bytes]) }
        self.services.tier.objects.put(objects, lane: .tables, for: self.scope) {
            for file in group { self.services.writtenBytes.increment(by: file.bytes.count) }
            self.put(rest: rest.dropFirst(group.count), then: next)
        }
    }

    /// Runs `next` if the proposal is committed.
    func propose(_ proposal: TableProposal, then next: @escaping Step) {
        self.services.tables.propose(proposal, to: self.table.id) { result in
            self.run {
                _ = try result.get()
                try next()
            }
        }
    }

    private func noteRequest() {
        let now = self.now
        self.askedAt.withLock { $0 = now }
    }
}
