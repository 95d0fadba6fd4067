import Core
import Schemas
import Wire

/// For each schema of an import: true if it is here now, and false if the source does not have it.
package typealias SchemaOutcomes = [SchemaWatch.Need: Result<Bool, MirrorProblem>]

/// Holds partitions back until their schemas are imported, so that no record is here before its schema.
struct SchemaWaits {
    private var watch = SchemaWatch()
    /// The number of the newest connection to a leader of the source.
    private var connection = 0
    /// The value of `connection` when the last import began.
    private var askedConnection = 0
    /// What each waiting partition needs.
    private var pending: [TopicPartition: [SchemaWatch.Need]] = [:]
    /// The part of `pending` that is being imported.
    private var inFlight: [(key: TopicPartition, value: [SchemaWatch.Need])] = []
    /// Why the last import for a partition has failed.
    private(set) var problems: [TopicPartition: MirrorProblem] = [:]
    /// The first credible id or GUID in a partition's records that the source has not shown.
    private(set) var unknown: [TopicPartition: String] = [:]
    /// The partitions for which an id that is not credible was logged.
    private var logged: Set<TopicPartition> = []
    private var pausedUntil = Instant(nanoseconds: 0)

    /// The pause after a failed import.
    private static let failurePause = Interval.seconds(1)

    mutating func tick(now: Instant) { self.watch.tick(now: now) }

    /// Returns the number of a connection that has just opened.
    mutating func connected() -> Int {
        self.connection += 1
        return self.connection
    }

    func holds(_ partition: TopicPartition) -> Bool { self.pending[partition] != nil }

    mutating func forget(_ partition: TopicPartition) {
        self.problems[partition] = nil
        self.unknown[partition] = nil
        self.logged.remove(partition)
    }

    /// Whether the batches can be appended. If not, their partition is held until an import has ended.
    mutating func admits(
        _ batches: ByteSlice, to partition: TopicPartition, connection: Int, scratch: CompressionScratch
    ) -> Bool {
        let needs = self.watch.needs(of: batches, in: partition.topic, connection: connection, scratch: scratch)
        if !needs.isEmpty { self.pending[partition] = needs }
        return needs.isEmpty
    }

    /// Imports the schemas that partitions wait for. Returns when the import is due, if it must wait for a pause.
    mutating func beginImport(now: Instant, effects: inout [CopyEffect]) -> Instant? {
        guard !self.pending.isEmpty, self.inFlight.isEmpty else { return nil }
        guard now >= self.pausedUntil else { return self.pausedUntil }
        self.inFlight = self.pending.sorted { $0.key < $1.key }
        let needs = self.inFlight.flatMap(\.value)
        // After a new connection, the source may have another `_schemas` than before.
        effects.append(.copySchemas(needs, rereads: self.askedConnection != self.connection))
        self.askedConnection = self.connection
        return nil
    }

    mutating func endImport(_ outcomes: SchemaOutcomes, ours: Registry, now: Instant, effects: inout [CopyEffect]) {
        precondition(!self.inFlight.isEmpty, "no import is in flight")
        for (partition, needs) in exchange(&self.inFlight, with: []) {
            self.pending[partition] = nil
            self.problems[partition] = nil
            for need in needs {
                switch outcomes[need] {
                case .success(let isCopied):
                    self.watch.settle(need, isCopied: isCopied, connection: self.askedConnection, now: now)
                    if !isCopied { self.noteAbsence(of: need, in: partition, ours, effects: &effects) }
                case .failure(let problem):
                    self.pausedUntil = now + Self.failurePause
                    self.problems[partition] = MirrorProblem(
                        "its records wait for the schema with \(need.name) (\(problem)); 'apus mirror alter --no-schemas' copies them without it"
                    )
                case nil: break
                }
            }
        }
    }

    private mutating func noteAbsence(
        of need: SchemaWatch.Need, in partition: TopicPartition, _ ours: Registry, effects: inout [CopyEffect]
    ) {
        guard self.unknown[partition] == nil else { return }
        let isCredible = need.isCredible(in: ours)
        if isCredible { self.unknown[partition] = "\(need.name)" }
        guard isCredible || self.logged.insert(partition).inserted else { return }
        effects.append(.log(.unknownSchema(partition, name: "\(need.name)", isCredible: isCredible)))
    }
}
