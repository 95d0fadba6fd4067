import Assembly
import Broker
import Core
import Metadata
import Replicas
import Schemas
import System

/// Registers, deletes and reads schemas on random brokers, with the calls that the registry's routes make.
///
/// No id may ever be seen with two schemas. Unless its record is reported as lost, an acknowledged id is found by each later read,
/// and in the end in the copy of each broker.
package final class SchemaWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    package let name = "schemas"
    private let context: WorkloadContext
    private var random: SeededRandom
    private var isWinding = false
    private var schemaCount = 0
    /// What any response or copy has shown.
    private var texts: [Int32: String] = [:]
    /// The acknowledged ids under the subject that is never deleted.
    private var kept: [Int32] = []
    /// The replica of the registry's log that has acknowledged each of them, at that time.
    private var witnesses: [Int32: PartitionFigures] = [:]

    private static let keptSubject = Subject(name: "kept")
    private static let passingSubject = Subject(name: "passing")
    private static let pauseMax = Interval.milliseconds(200)

    package init(_ context: WorkloadContext) {
        self.context = context
        self.random = context.random("schemas")
    }

    package func begin() {
        let pause = Interval(nanoseconds: Int64.random(in: 1...Self.pauseMax.nanoseconds, using: &self.random))
        self.context.world.schedule(
            outsideOfHosts: { [weak self] in
                guard let self, !self.isWinding else { return }
                self.act()
                self.begin()
            }, after: pause)
    }

    package func windDown() { self.isWinding = true }

    package var isQuiet: Bool { self.lagging.isEmpty }

    package var unfinished: String { "the registry's copies on brokers \(self.lagging) lack acknowledged schemas" }

    private var brokers: [SimulatedNode] {
        self.context.cluster.shape.brokers.map { self.context.cluster.node($0.id) }.filter { $0.schemas != nil }
    }

    private var lagging: [NodeID] {
        self.brokers.filter { node in
            node.schemas.flatMap { self.missingID(in: $0.service.copy, among: self.kept) } != nil
        }.map(\.id)
    }

    private func act() {
        let choice = Int.random(in: 0..<8, using: &self.random)
        // A change goes to a broker that takes itself for the leader, which it may no longer be.
        let candidates = self.brokers.filter { choice >= 5 || $0.schemas?.service.leader == $0.id }
        guard let node = candidates.randomElement(using: &self.random), let (service, loop) = node.schemas else {
            return
        }
        loop.execute {
            switch choice {
            case 0, 1: self.register(under: Self.keptSubject, on: node.id, service)
            case 2, 3: self.register(under: Self.passingSubject, on: node.id, service)
            case 4: self.deletePassing(service)
            default: self.read(service)
            }
        }
    }

    private func register(under subject: Subject, on broker: NodeID, _ service: RegistryService) {
        self.schemaCount += 1
        var schema = StoredSchema(format: .avro, text: "schema \(self.schemaCount)")
        schema.fingerprint = KafkaUUID(high: 1, low: UInt64(self.schemaCount))
        schema.guid = schema.fingerprint
        // Producers that start together send the same schema.
        for _ in 0..<(self.schemaCount.isMultiple(of: 4) ? 2 : 1) {
            self.register(schema, under: subject, on: broker, service)
        }
    }

    private func register(_ schema: StoredSchema, under subject: Subject, on broker: NodeID, _ service: RegistryService)
    {
        service.current { current in
            guard case .success(let registry) = current else { return }
            service.register(Registration(schema, under: subject, checkedAgainst: registry)) { result in
                guard case .success(let registered) = result else { return }
                guard let id = registered?.version.id else {
                    return self.register(schema, under: subject, on: broker, service)
                }
                self.context.world.note(.client, "\(schema.text) has id \(id)")
                self.saw(id, schema.text)
                guard subject == Self.keptSubject else { return }
                self.kept.append(id)
                let replicas = self.context.cluster.node(broker).node?.replicas
                self.witnesses[id] = replicas?.first { $0.topicPartition.topic == InternalTopic.schemas }?.figures
            }
        }
    }

    private func deletePassing(_ service: RegistryService) {
        service.change { registry throws(RegistryError) in
            let isHidden = registry.versions(of: Self.passingSubject).allSatisfy(\.isDeleted)
            return try registry.delete(Self.passingSubject, permanently: isHidden)
        } completion: { _ in
        }
    }

    private func read(_ service: RegistryService) {
        self.saw(service.copy)
        service.current { [before = self.kept] result in
            guard case .success(let registry) = result else { return }
            self.saw(registry)
            guard let id = self.missingID(in: registry, among: before) else { return }
            self.context.watch.report(
                Violation(.keptSchemas, "a read does not find id \(id), which was acknowledged before"))
        }
    }

    private func missingID(in registry: Registry, among ids: [Int32]) -> Int32? {
        ids.first { registry[SchemaKey($0)] == nil && !self.isLost($0) }
    }

    private func isLost(_ id: Int32) -> Bool {
        guard let log = self.witnesses[id],
            let kept = self.context.watch.memory.keptEnd(of: log.id, after: log.leaderEpoch)
        else { return false }
        return kept < log.highWatermark
    }

    private func saw(_ registry: Registry) {
        for version in [Self.keptSubject, Self.passingSubject].flatMap(registry.versions(of:)) {
            if let schema = registry[SchemaKey(version.id)] { self.saw(version.id, schema.text) }
        }
    }

    private func saw(_ id: Int32, _ text: String) {
        guard let earlier = self.texts.updateValue(text, forKey: id), earlier != text else { return }
        self.context.watch.report(Violation(.oneSchema, "id \(id) has meant \(earlier), and now means \(text)"))
    }
}
