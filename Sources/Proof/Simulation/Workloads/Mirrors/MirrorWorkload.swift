import ApusCore
import ClusterMetadata
import EventLoop
import History
import KafkaAdmin
import KafkaClient
import KafkaPrimitives
import KafkaProtocol
import MirrorMetadata
import Mirroring
import RegistryClient
import Serving

/// A standby cluster that mirrors all topics, and its operator, who uses the routes of `apus mirror`.
///
/// The operator pauses, throttles and promotes at random, and tries to write to the mirrors. It ends with a failover among
/// the faults, or with a promotion after them.
final class MirrorWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it, also in its task.

    let name = "mirror"
    private let context: WorkloadContext
    private let standby: StandbyCluster
    private let check: MirrorCheck
    private let source: Admin
    private let target: Admin
    private var random: SeededRandom
    private var isWinding = false
    private var isDone = false
    private var lastAnswer = "no command is answered"
    /// The differences, if the last answer is a refused promotion.
    private var refusal: [Difference] = []

    private static let path = "/mirrors/old"

    private var image: MetadataImage { self.standby.watch.memory.metadata }
    private var topics: [(topic: TopicImage, mirror: MirrorTopic)] { MirrorTopic.all(of: "old", in: self.image) }
    private var link: MirrorLink? { MirrorLink.named("old", in: self.image) }

    init(_ context: WorkloadContext) {
        let client = context.makeClient("mirror-operator")
        self.context = context
        self.random = context.random("mirror")
        self.standby = StandbyCluster(of: context.cluster)
        self.check = MirrorCheck(source: context.watch)
        self.source = Admin(client.makeCluster(), timeout: .seconds(5))
        self.target = Admin(client.makeCluster(of: self.standby.cluster), timeout: .seconds(15))
        self.standby.watch.add(self.check)
        self.standby.watch.memory.metadataChanged = { [weak self] in self?.checkFailures() }
    }

    func begin() {
        self.standby.begin()
        Task { try await self.operate() }
    }

    func windDown() {
        self.isWinding = true
        self.standby.heal()
    }

    func lookAfterEvent() {
        self.standby.watch.lookAfterEvent()
        guard let violation = self.standby.watch.violation else { return }
        self.context.watch.report(Violation(violation.invariant, "in the standby, \(violation.detail)"))
    }

    func close() { self.standby.cluster.close() }

    var isQuiet: Bool { self.isDone && self.complaint == nil }
    var unfinished: String { self.isDone ? self.complaint ?? "" : "the mirror is not promoted: \(self.lastAnswer)" }

    private var complaint: String? {
        let memory = self.standby.watch.memory
        let blocked = memory.committed.filter { !$0.value.openForeignProducers.isEmpty }.keys.min()
        return Convergence(self.standby.cluster, watch: self.standby.watch).complaint().map { "in the standby, \($0)" }
            ?? blocked.map { "a transaction of the source stays open in \(memory.name($0))" }
    }

    private func checkFailures() {
        for (topic, mirror) in self.topics where mirror.state == .failed && !self.check.explainsFailure(of: mirror) {
            self.context.watch.report(Violation(.trueMirrorFailure, "\(topic.name) has failed: \(mirror.reason ?? "")"))
        }
    }

    // MARK: - The operator

    private func operate() async throws {
        let failsOver = Int.random(in: 0..<3, using: &self.random) == 0
        // `ThroughputWorkload` accounts for every byte that is read from its topic.
        let creation = JSONValue.object([
            "name": .string("old"), "source": .string("source.properties"),
            "storage": .string(self.standby.storage.rawValue),
            "exclude": .array([.string(ThroughputWorkload.topicName)]),
        ]).text
        while self.link == nil { try await self.call("POST", "/mirrors", creation) }
        while !self.isWinding, self.link?.state != .ended {
            try await self.target.cluster.sleep(for: .milliseconds(Int64.random(in: 1...1000, using: &self.random)))
            try await self.act(mayFailOver: failsOver)
        }
        while self.link?.state == .paused { try await self.call("POST", Self.path + "/resume") }
        while self.link?.throttle != nil, self.link?.state != .ended {
            try await self.call("PATCH", Self.path, #"{"no_throttle":true}"#)
        }
        while self.link?.state != .ended {
            if self.topics.contains(where: {
                $0.mirror.state == .failed || !self.refusal.isEmpty && self.check.mayHaveLost($0.mirror.sourceID)
            }) {
                try await self.call("POST", Self.path + "/failover", "{}")
            } else {
                await self.deleteCopiesWithoutTombstones()
                try await self.promote(waiting: 15)
            }
        }
        self.isDone = true
    }

    private func act(mayFailOver: Bool) async throws {
        switch Int.random(in: 0..<16, using: &self.random) {
        case 0: try await self.call("POST", Self.path + "/pause")
        case 1, 2, 3: try await self.call("POST", Self.path + "/resume")
        case 4: try await self.call("PATCH", Self.path, #"{"throttle":2000}"#)
        case 5: try await self.call("PATCH", Self.path, #"{"no_throttle":true}"#)
        case 6, 7, 8: try await self.call("POST", Self.path + "/sync")
        case 9: try await self.call("GET", Self.path)
        case 10: try await self.promote(waiting: 1)
        case 11 where mayFailOver && !self.topics.isEmpty: try await self.call("POST", Self.path + "/failover", "{}")
        default: await self.tamper()
        }
    }

    /// Returns the response; null if there is none.
    @discardableResult
    private func call(_ method: String, _ path: String, _ body: String = "") async throws -> JSONValue {
        // Ends the task when the simulation ends.
        try await self.target.cluster.sleep(for: .milliseconds(50))
        var request = CommandRequest()
        (request.method, request.path, request.body) = (method, "/apus/v1" + path, ByteSlice(Array(body.utf8)))
        self.refusal = []
        do {
            let response = try await self.target.send(request, absence: "the broker does not serve yet")
            self.lastAnswer = "\(response.status) \(String(decoding: response.body.array, as: UTF8.self))"
            self.context.world.note(.client, "\(method) \(path): \(self.lastAnswer.prefix(600))")
            let answer = JSONValue(response.body.array) ?? .null
            if answer["step"] == .string("refused") {
                self.refusal = (answer["differences"]?.array ?? []).map {
                    let partition = $0["partition"]?.integer.map { PartitionIndex(Int32(clamping: $0)) }
                    return Difference($0["topic"]?.string, partition, $0["reason"]?.string ?? "")
                }
            }
            return answer
        } catch {
            self.lastAnswer = "\(error)"
            return .null
        }
    }

    /// Follows the advice of a refusal, so that these topics are copied anew.
    private func deleteCopiesWithoutTombstones() async {
        let missed = self.refusal.filter { self.check.explainsByTombstone($0, in: self.standby.watch.memory) }
        self.refusal.removeAll(where: missed.contains)
        do {
            for topic in Set(missed.compactMap(\.topic)).sorted() { try await self.target.deleteTopic(topic) }
        } catch {
            // The next promotion is refused again.
        }
    }

    /// Writes to a mirror, which `MirrorCheck` would find, or gives it small segments.
    private func tamper() async {
        guard let (topic, _) = self.topics.randomElement(using: &self.random),
            let leader = topic[0]?.leader, leader != .none
        else { return }
        do {
            guard Bool.random(using: &self.random) else {
                return try await self.target.alter(
                    .topic(topic.name), [SettingChange(.set, "internal.segment.bytes", "3000")])
            }
            let request = ProduceRequest(
                WrittenValue(0), key: "intruder", padding: 0, to: TopicPartition(topic: topic.name, partition: 0), at: 1
            )
            _ = try await self.target.cluster.request(
                request, newest: ProduceRequest.versionWithNames, to: .broker(leader), timeout: .seconds(2))
        } catch {
            // It is tried again later.
        }
    }

    /// A promotion must have all records and group offsets that the source had when it began.
    private func promote(waiting seconds: Int) async throws {
        guard !self.topics.contains(where: { $0.mirror.state == .promoting }) else {
            return try await self.target.cluster.sleep(for: .seconds(1))
        }
        let ends = self.context.watch.memory.committed.mapValues(\.endOffset)
        let followsAdvice = self.refusal.contains(where: self.check.explainsByMissedDeletion)
        let body = #"{"verify":"\#(followsAdvice ? "last" : "all")","wait_seconds":\#(seconds)}"#
        let offsets = await self.groupOffsets(self.source)
        var answer: JSONValue
        repeat {
            answer = try await self.call("POST", Self.path + "/promote", body)
        } while [.string("waiting"), .string("verifying")].contains(answer["step"])
            || answer["step"] == nil && self.topics.contains { $0.mirror.state == .promoting }
        guard answer["step"] == .string("promoted") else { return }
        let copied = await self.groupOffsets(self.target)
        for (topic, mirror) in self.topics where mirror.promotedEnds != nil && !self.check.mayHaveLost(mirror.sourceID)
        {
            for index in topic.partitionIndexes {
                let name = TopicPartition(topic: topic.name, partition: index)
                let end = ends[TopicIDPartition(topicID: mirror.sourceID, partition: index)] ?? 0
                let ours = self.standby.watch.memory.claimed[TopicIDPartition(topicID: topic.id, partition: index)] ?? 0
                if ours < end { self.report("\(name) is promoted at offset \(ours), but the source had \(end)") }
                for (group, source) in (offsets ?? [:]).sorted(by: { $0.key < $1.key }) {
                    guard let copied, let offset = source[name], copied[group]?[name] ?? .unknown < min(offset, ours)
                    else {
                        continue
                    }
                    self.report("group \(group) lacks offset \(offset) of \(name) after the promotion")
                }
            }
        }
    }

    private func report(_ detail: String) { self.context.watch.report(Violation(.wholePromotion, detail)) }

    /// Those of the consumer groups; nil if faults hide them.
    private func groupOffsets(_ admin: Admin) async -> [String: [TopicPartition: Offset]]? {
        var offsets: [String: [TopicPartition: Offset]] = [:]
        do {
            // A coordinator that has lost records does not have the offsets any more.
            guard !self.context.mayHaveForgotten("__consumer_offsets") else { return nil }
            for group in try await admin.groups() where group.type.lowercased() != "share" {
                offsets[group.id] = try await admin.committedOffsets(of: group.id)
            }
            return offsets
        } catch {
            return nil
        }
    }
}
