import ApusCore
import ClusterMetadata
import EventLoop
import KafkaClient
import KafkaPrimitives
import KafkaRecords
import Mirroring
import SchemaFormats
import SchemaRegistry
import Telemetry

/// Copies the schemas that records wait for, so that no record is here before its schema.
final class SchemaFetcher: @unchecked Sendable {
    // Unchecked: all state is accessed on the mirror's loop only.

    private typealias Outcomes = [SchemaFrame.Name: Result<Bool, MirrorProblem>]

    private let mirrors: Mirrors
    private let loop: EventLoop
    private let log: Logger
    private var watch = SchemaWatch()
    /// Nil while a task uses it.
    private var schemas: SchemaCopy? = SchemaCopy()
    /// The number of the newest connection to a leader of the source.
    private var connection = 0
    /// Its value when the last task began.
    private var askedConnection = 0
    /// What each waiting partition needs.
    private var pending: [TopicPartition: [SchemaWatch.Need]] = [:]
    /// Why the last attempt for a partition has failed.
    private(set) var problems: [TopicPartition: MirrorProblem] = [:]
    /// The first credible id or GUID in a partition's records that the source has not shown.
    private(set) var unknown: [TopicPartition: String] = [:]
    /// The partitions of which any such id was logged.
    private var logged: Set<TopicPartition> = []

    private static let retryPause = Interval.seconds(1)

    init(_ mirrors: Mirrors, loop: EventLoop, log: Logger) {
        self.mirrors = mirrors
        self.loop = loop
        self.log = log
    }

    func tick() { self.watch.tick(now: self.loop.now) }

    /// Returns the number of a connection that has just opened.
    func connected() -> Int {
        self.connection += 1
        return self.connection
    }

    func holds(_ partition: TopicPartition) -> Bool { self.pending[partition] != nil }

    func forget(_ partition: TopicPartition) {
        self.problems[partition] = nil
        self.unknown[partition] = nil
        self.logged.remove(partition)
    }

    /// Whether the batches can be appended. If not, fetch them again when it no longer `holds` their partition.
    func admits(
        _ batches: ByteSlice, to partition: TopicPartition, of link: MirrorLink, connection: Int,
        scratch: CompressionScratch
    )
        -> Bool
    {
        guard link.copiesSchemas else { return true }
        let needs = self.watch.needs(of: batches, in: partition.topic, connection: connection, scratch: scratch)
        guard !needs.isEmpty else { return true }
        self.pending[partition] = needs
        self.fetch(link)
        return false
    }

    private func fetch(_ link: MirrorLink) {
        guard !self.pending.isEmpty, let kept = self.schemas.take() else { return }
        // The source may have come back with another `_schemas` than the one that was read.
        let before = self.askedConnection == self.connection ? kept : SchemaCopy()
        self.askedConnection = self.connection
        let asked = self.pending
        Task {
            var schemas = before
            let names = asked.sorted { $0.key < $1.key }.flatMap(\.value).map(\.name)
            let outcomes = await self.copy(names, of: link, &schemas)
            if outcomes.values.contains(where: { if case .failure = $0 { true } else { false } }) {
                _ = await self.mirrors.pause(for: Self.retryPause)
            }
            let ours = await self.mirrors.registry()
            self.loop.execute { [schemas] in
                self.schemas = schemas
                for (partition, needs) in asked { self.release(partition, needs, outcomes, ours) }
                self.fetch(self.mirrors.image.mirrorLink(id: link.id) ?? link)
            }
        }
    }

    /// Runs outside of the loop.
    private func copy(_ names: [SchemaFrame.Name], of link: MirrorLink, _ schemas: inout SchemaCopy) async -> Outcomes {
        var outcomes = Outcomes()
        do {
            try await self.mirrors.withClients(of: link) { clients in
                let source = try await clients.describeSource(nil, of: link)
                for name in names where outcomes[name] == nil {
                    do {
                        outcomes[name] = .success(try await schemas.copy(name, source, clients))
                    } catch  where !(error is ClientError) {
                        outcomes[name] = .failure(MirrorProblem("\(error)"))
                    }
                }
            }
        } catch {
            for name in names where outcomes[name] == nil { outcomes[name] = .failure(MirrorProblem("\(error)")) }
        }
        return outcomes
    }

    private func release(
        _ partition: TopicPartition, _ needs: [SchemaWatch.Need], _ outcomes: Outcomes, _ ours: Registry
    ) {
        (self.pending[partition], self.problems[partition]) = (nil, nil)
        for need in needs {
            switch outcomes[need.name] {
            case .success(let isCopied):
                self.watch.settle(need, isCopied: isCopied, connection: self.askedConnection, now: self.loop.now)
                if !isCopied { self.noteAbsence(of: need, in: partition, ours) }
            case .failure(let problem):
                self.problems[partition] = MirrorProblem(
                    "its records wait for the schema with \(need.name) (\(problem)); 'apus mirror alter --no-schemas' copies them without it"
                )
            case nil: break
            }
        }
    }

    private func noteAbsence(of need: SchemaWatch.Need, in partition: TopicPartition, _ ours: Registry) {
        guard self.unknown[partition] == nil else { return }
        let name = "\(need.name)"
        if need.isCredible(in: ours) {
            self.unknown[partition] = name
            self.log.warn(
                "a mirror copies records that name a schema which its source does not show",
                ["partition": LogValue(partition), "schema": LogValue(name)])
        } else if self.logged.insert(partition).inserted {
            self.log.info(
                "a mirror copies records that are plain bytes, or name a schema which its source does not show",
                ["partition": LogValue(partition), "schema": LogValue(name)])
        }
    }
}
