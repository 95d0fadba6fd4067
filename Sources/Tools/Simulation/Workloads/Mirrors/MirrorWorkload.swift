import Administration
import Chaos
import Client
import Coordination
import Core
import Messages
import Metadata
import Mirroring
import Serving
import System
import Wire

/// A standby cluster that mirrors all topics, and its operator, who uses the routes of `apus mirror`.
///
/// The operator pauses, throttles and promotes at random, and tries to write to the mirrors. It ends with a failover among
/// the faults, or with a promotion after them. In one run of four, a third cluster mirrors the standby.
final class MirrorWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it, also in its task.

    let name = "mirror"
    private let context: WorkloadContext
    private let standby: StandbyCluster
    private let check: MirrorCheck
    private let source: Admin
    private let target: Admin
    private let excluded: [JSONValue]
    private let application: MirroredApplication
    /// A standby with a store keeps a table of the application's topic.
    private var table: TableCheck?
    /// The third cluster of a chain.
    private let last: (standby: StandbyCluster, admin: Admin)?
    private var random: SeededRandom
    private var isWinding = false
    private var isDone = false
    private var lastAnswer = "no command is answered"
    /// The differences, if the last answer is a refused promotion.
    private var refusal: [Difference] = []
    /// The topics whose failure was checked.
    private var failed: Set<TopicID> = []
    /// The topics that were failed over before the others.
    private var abandoned: Set<String> = []
    /// From the end of the link until it has looked.
    private var splitCheck: SplitCheck?
    private var hasLinkEnded = false
    /// Whether a loss has kept a promotion's check from the offsets of a group.
    private var hasSkippedGroup = false

    /// The offsets that each share group has finished.
    private typealias FinishedJobs = [String: [TopicPartition: Set<Int64>]]

    private static let path = "/mirrors/old"

    private var standbys: [StandbyCluster] { [self.standby] + (self.last.map { [$0.standby] } ?? []) }
    private var image: MetadataImage { self.standby.watch.memory.metadata }
    private var topics: [(topic: TopicImage, mirror: MirrorTopic)] { self.image.mirrorTopics(of: "old") }
    private var link: MirrorLink? { self.image.mirrorLink(named: "old") }

    init(_ context: WorkloadContext, excluding patterns: [String]) {
        // `ThroughputWorkload` accounts for every byte that is read from its topic.
        self.excluded = ([ThroughputWorkload.topicName] + patterns).map { JSONValue.string($0) }
        let client = context.makeClient("mirror-operator")
        self.context = context
        self.random = context.random("mirror")
        self.standby = StandbyCluster(of: context.cluster)
        self.check = MirrorCheck(source: context.watch)
        self.source = Admin(client.makeCluster(), timeout: .seconds(5))
        self.target = Admin(client.makeCluster(of: self.standby.cluster), timeout: .seconds(15))
        self.application = MirroredApplication(context, source: self.source)
        let last =
            Int.random(in: 0..<4, using: &self.random) == 0
            ? StandbyCluster(of: self.standby.cluster, isLast: true) : nil
        self.last = last.map { ($0, Admin(client.makeCluster(of: $0.cluster), timeout: .seconds(15))) }
        context.standbys.append((name: "standby", watch: self.standby.watch))
        if let last { context.standbys.append((name: "last standby", watch: last.watch)) }
        last?.watch.add(MirrorCheck(source: self.standby.watch))
        self.standby.watch.add(self.check)
        self.standby.watch.memory.metadataObservers.append { [weak self] in self?.checkFailures() }
        self.standby.watch.memory.metadataObservers.append { [weak self] in self?.noteEndOfLink() }
        guard self.standby.watch.store != nil else { return }
        self.table = TableCheck(MirroredApplication.partition.topic, isKeyed: false, watch: self.standby.watch)
    }

    func begin() {
        for standby in self.standbys { standby.begin() }
        self.table?.begin()
        Task { try await self.operate() }
    }

    func windDown() {
        self.isWinding = true
        for standby in self.standbys { standby.heal() }
    }

    var isQuiet: Bool { self.isDone && self.splitCheck == nil && self.complaint == nil }
    var unfinished: String { self.isDone ? self.complaint ?? "" : "the mirror is not promoted: \(self.lastAnswer)" }

    var blindSpots: Set<Invariant> {
        let mayFail = self.topics.contains {
            !self.failed.contains($0.topic.id) && self.check.mayDiverge($0.mirror.sourceID)
        }
        let spots: [Invariant: Bool] = [
            .sameCopy: self.context.watch.blindSpots.contains(.samePrefix), .trueMirrorFailure: mayFail,
            .wholePromotion: self.hasSkippedGroup,
        ]
        return self.standby.watch.blindSpots.union(spots.filter(\.value).keys)
    }

    private var complaint: String? {
        let memory = self.standby.watch.memory
        if let backlog = self.table?.backlog { return "in the standby, \(backlog)" }
        let blocked = memory.committed.filter { !$0.value.openForeignProducers.isEmpty }.keys.min()
        return Convergence(self.standby.cluster, watch: self.standby.watch).complaint().map { "in the standby, \($0)" }
            ?? blocked.map { "a transaction of the source stays open in \(memory.name($0))" }
    }

    private func checkFailures() {
        for (topic, mirror) in self.topics where mirror.state == .failed {
            guard self.failed.insert(topic.id).inserted, !self.check.explainsFailure(of: mirror) else { continue }
            self.context.watch.report(Violation(.trueMirrorFailure, "\(topic.name) has failed: \(mirror.reason ?? "")"))
        }
    }

    private func noteEndOfLink() {
        guard !self.hasLinkEnded, self.link?.state == .ended else { return }
        self.hasLinkEnded = true
        self.splitCheck = SplitCheck(source: self.context.watch.memory, standby: self.standby.watch.memory)
    }

    private func checkSplits() async throws {
        while !self.isWinding || self.complaint != nil { try await self.target.cluster.sleep(for: .milliseconds(100)) }
        let topics = self.topics.filter {
            !self.failed.contains($0.topic.id) && !self.abandoned.contains($0.topic.name)
        }
        if let violation = self.splitCheck.take()?.violation(among: topics) { self.context.watch.report(violation) }
    }

    // MARK: - The operator

    private func operate() async throws {
        let failsOver = Int.random(in: 0..<3, using: &self.random) == 0
        let creation = JSONValue.object([
            "name": .string("old"), "source": .string("source.properties"),
            "storage": .string(self.standby.storage.rawValue), "schemas": .boolean(self.application.hasRegistry),
            "exclude": .array(self.excluded),
        ]).text
        await self.application.write()
        while self.link == nil { try await self.call("POST", "/mirrors", creation) }
        while !self.isWinding, self.link?.state != .ended {
            try await self.target.cluster.sleep(for: .milliseconds(Int64.random(in: 1...1000, using: &self.random)))
            try await self.extendChain()
            await self.switchTableOn()
            await self.application.write()
            await self.application.jump(toEnd: Bool.random(using: &self.random))
            try await self.act(mayFailOver: failsOver)
        }
        try await self.release()
        try await self.promoteEndOfChain()
        await self.application.write()
        // A sync or a cutover imports all schemas, which would hide one that is later than its record.
        if self.application.hasRegistry, try await self.catchesUp() {
            try await self.checkSchemas(of: self.standby, self.target)
        }
        await self.application.jump(toEnd: true)
        try await self.call("POST", Self.path + "/sync")
        await self.application.jump(toEnd: false)
        while self.link?.state != .ended {
            // The client may have sent a pause twice, and the earlier attempt can take effect after the resume.
            try await self.release()
            let stuck: [JSONValue] = self.topics.compactMap { topic, mirror in
                let isStuck = mirror.isFollowing && self.check.isStuck(topic.name, mirror, refusal: self.refusal)
                return mirror.state == .failed || isStuck ? JSONValue.string(topic.name) : nil
            }
            if !stuck.isEmpty {
                self.abandoned.formUnion(stuck.compactMap(\.string))
                try await self.call("POST", Self.path + "/failover", JSONValue.object(["topics": .array(stuck)]).text)
            } else {
                try await self.promote(waiting: 15)
            }
        }
        try await self.checkSchemas(of: self.standby, self.target)
        self.isDone = true
        try await self.checkSplits()
    }

    private func switchTableOn() async {
        let name = MirroredApplication.partition.topic
        guard self.table != nil, self.image.topic(named: name) != nil, !self.image.tableConfig(ofTopic: name).isOn
        else { return }
        var settings = TableWorkload.settings(isKeyed: false)
        settings[TableConfig.lagKey] = "2000"
        let changes: [SettingChange] = settings.sorted { $0.key < $1.key }.map { SettingChange(.set, $0.key, $0.value) }
        do {
            try await self.target.alter(.topic(name), changes)
        } catch {
            // It is tried again later.
        }
    }

    /// Ends the pause and the throttle.
    private func release() async throws {
        while self.link?.state == .paused { try await self.call("POST", Self.path + "/resume") }
        while self.link?.throttle != nil, self.link?.state != .ended {
            try await self.call("PATCH", Self.path, #"{"no_throttle":true}"#)
        }
    }

    /// Whether the standby gets the application's records within five seconds.
    private func catchesUp() async throws -> Bool {
        let end = MirroredApplication.end(in: self.context.watch.memory)
        for _ in 0..<50 where self.link?.state != .ended {
            if MirroredApplication.end(in: self.standby.watch.memory) >= end { return true }
            try await self.target.cluster.sleep(for: .milliseconds(100))
        }
        return false
    }

    private func checkSchemas(of standby: StandbyCluster, _ admin: Admin) async throws {
        try await self.application.checkSchemas(
            at: admin, copiedUpTo: MirroredApplication.end(in: standby.watch.memory))
    }

    /// Tries to create the mirror of the third cluster. Returns whether that is still to do.
    @discardableResult
    private func extendChain() async throws -> Bool {
        guard let last = self.last, last.standby.watch.memory.metadata.mirrorLink(named: "old") == nil else {
            return false
        }
        let body = JSONValue.object([
            "name": .string("old"), "source": .string("source.properties"),
            "schemas": .boolean(self.application.hasRegistry),
            "topics": .array([.string(MirroredApplication.partition.topic)]),
        ])
        try await self.call("POST", "/mirrors", body.text, at: last.admin)
        return true
    }

    /// While the standby is a mirror, the third cluster may be promoted only with all records of the first.
    private func promoteEndOfChain() async throws {
        guard let last = self.last else { return }
        while try await self.extendChain() {}
        // Only the standby's own ids are high enough to come near those of the third cluster.
        await self.application.register(at: self.target)
        try await self.call("POST", Self.path + "/sync", at: last.admin)
        let choice = Int.random(in: 0..<3, using: &self.random)
        // A resumed copy first reads its last batch again. If that is large and throttled, the copy stands still with a
        // known lag. A promotion would accept that once the pause has been long enough.
        let lags = choice == 2 && !self.context.cluster.shape.hasCeilings
        if lags {
            await self.application.write(padding: 20_000)
            _ = try await self.catchesUp()
        }
        if choice > 0 { try await self.call("POST", Self.path + "/pause") }
        await self.application.write()
        var resumeAt: Instant? = lags ? self.context.world.now + PromotionCheck.stillness : nil
        let (name, end) = (MirroredApplication.partition, MirroredApplication.end(in: self.context.watch.memory))
        var answer: JSONValue
        repeat {
            if let due = resumeAt, self.context.world.now >= due {
                resumeAt = nil
                try await self.call("PATCH", Self.path, #"{"throttle":4096}"#)
                try await self.call("POST", Self.path + "/resume")
            }
            answer = try await self.call(
                "POST", Self.path + "/promote", #"{"verify":"all","wait_seconds":6}"#, at: last.admin)
        } while [.string("waiting"), .string("verifying")].contains(answer["step"])
        let copied = MirroredApplication.end(in: last.standby.watch.memory)
        if answer["step"] == .string("promoted"), answer["topics"] != .array([]),
            let mirror = self.image.mirrorTopic(named: name.topic), mirror.state != .promoted,
            self.check.lacksRecords(
                from: copied, to: end, of: TopicIDPartition(topicID: mirror.sourceID, partition: name.partition))
        {
            self.report("\(name) is promoted at offset \(copied) at the end of a chain, but its source had \(end)")
        }
        try await self.checkSchemas(of: last.standby, last.admin)
        try await self.release()
    }

    private func act(mayFailOver: Bool) async throws {
        switch Int.random(in: 0..<18, using: &self.random) {
        case 0: try await self.call("POST", Self.path + "/pause")
        case 1, 2, 3: try await self.call("POST", Self.path + "/resume")
        case 4: try await self.call("PATCH", Self.path, #"{"throttle":2000}"#)
        case 5: try await self.call("PATCH", Self.path, #"{"no_throttle":true}"#)
        case 6, 7, 8: try await self.call("POST", Self.path + "/sync")
        case 9: try await self.call("GET", Self.path)
        case 10: try await self.promote(waiting: 1)
        case 11 where mayFailOver && !self.topics.isEmpty: try await self.call("POST", Self.path + "/failover", "{}")
        case 12, 13: await self.application.register(at: self.target)
        default: await self.tamper()
        }
    }

    /// Returns the response; null if there is none.
    @discardableResult
    private func call(_ method: String, _ path: String, _ body: String = "", at admin: Admin? = nil) async throws
        -> JSONValue
    {
        // Ends the task when the simulation ends.
        try await self.target.cluster.sleep(for: .milliseconds(50))
        self.refusal = []
        let (answer, text) = await (admin ?? self.target).callRoute(method, path, body)
        self.lastAnswer = text
        self.context.world.note(.client, "\(method) \(path): \(text.prefix(600))")
        if answer["step"] == .string("refused") {
            self.refusal = (answer["differences"]?.array ?? []).map {
                let partition = $0["partition"]?.integer.map { PartitionIndex(Int32(clamping: $0)) }
                let cause = $0["cause"]?.string.flatMap { MirrorCause(rawValue: $0) }
                return Difference($0["topic"]?.string, partition, $0["reason"]?.string ?? "", cause: cause)
            }
        }
        return answer
    }

    /// Writes to a mirror, which `MirrorCheck` would find, or gives it small segments.
    private func tamper() async {
        // After a failover the write succeeds, and would count as a record of the application.
        guard
            let (topic, _) = self.topics.filter({ $0.topic.name != MirroredApplication.partition.topic }).randomElement(
                using: &self.random),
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
        let jobs = await self.finishedJobs(self.source)
        var answer: JSONValue
        repeat {
            answer = try await self.call("POST", Self.path + "/promote", body)
        } while [.string("waiting"), .string("verifying")].contains(answer["step"])
            || answer["step"] == nil && self.topics.contains { $0.mirror.state == .promoting }
        guard answer["step"] == .string("promoted") else { return }
        let copied = await self.groupOffsets(self.target)
        let later = await self.groupOffsets(self.source)
        if let jobs, self.link?.copiesQueues == true { await self.checkJobs(finishedAtSource: jobs) }
        for (topic, mirror) in self.topics where mirror.promotedEnds != nil {
            for index in topic.partitionIndexes {
                let name = TopicPartition(topic: topic.name, partition: index)
                let sourceID = TopicIDPartition(topicID: mirror.sourceID, partition: index)
                guard self.context.watch.memory.committed[sourceID] != nil else { continue }
                let end = ends[sourceID] ?? 0
                let ours = self.standby.watch.memory.claimed[TopicIDPartition(topicID: topic.id, partition: index)] ?? 0
                if self.check.lacksRecords(from: ours, to: end, of: sourceID) {
                    self.report("\(name) is promoted at offset \(ours), but the source had \(end)")
                }
                for (group, source) in (offsets ?? [:]).sorted(by: { $0.key < $1.key }) {
                    guard let copied, let before = source[name] else { continue }
                    if self.context.lostBatches.concern(group, in: InternalTopic.offsets) {
                        self.hasSkippedGroup = true
                        continue
                    }
                    // A commit whose request has timed out may still set the group back.
                    let (here, after) = (copied[group]?[name] ?? .unknown, later?[group]?[name])
                    let isJumping = group == MirroredApplication.group
                    guard isJumping ? after == before && here != min(before, ours) : here < min(before, ours) else {
                        continue
                    }
                    self.report(
                        "group \(group) has offset \(here) of \(name) after the promotion, and had \(before) at the source"
                    )
                }
            }
        }
    }

    /// No job that the source had finished when the promotion began may be delivered again.
    private func checkJobs(finishedAtSource before: FinishedJobs) async {
        guard let ours = await self.finishedJobs(self.target), let after = await self.finishedJobs(self.source) else {
            return
        }
        for (group, partitions) in before.sorted(by: { $0.key < $1.key }) {
            for (name, finished) in partitions.sorted(by: { $0.key < $1.key }) {
                let topics: [String] = [name.topic, InternalTopic.shares, InternalTopic.offsets]
                let memories: [ClusterMemory] = [self.context.watch.memory, self.standby.watch.memory]
                guard let mirror = self.image.mirrorTopic(named: name.topic), mirror.promotedEnds != nil,
                    !topics.contains(where: { topic in memories.contains { $0.hasLostRecords(of: topic) } })
                else { continue }
                // The group may have been reset at the source meanwhile.
                let kept: Set<Int64> = finished.intersection(after[group]?[name] ?? [])
                guard let offset = kept.subtracting(ours[group]?[name] ?? []).min() else { continue }
                self.report("group \(group) gets offset \(offset) of \(name) again, which the source had finished")
            }
        }
    }

    /// Those of the share groups; nil if faults hide them.
    private func finishedJobs(_ admin: Admin) async -> FinishedJobs? {
        var finished: FinishedJobs = [:]
        do {
            for group in try await admin.groups() where group.type.lowercased() == "share" {
                for name in try await admin.shareOffsets(of: group.id).keys.sorted() {
                    let all: Range<Offset> = Offset(0)..<Offset(Int64.max)
                    guard let rows = try await admin.jobs(of: group.id, in: name, among: all) else { return nil }
                    for row in rows {
                        guard let range = DeliveryRange(row: row), range.state.isFinished else { continue }
                        let offsets: ClosedRange<Int64> = range.firstOffset.rawValue...range.lastOffset.rawValue
                        finished[group.id, default: [:]][name, default: []].formUnion(offsets)
                    }
                }
            }
            return finished
        } catch {
            return nil
        }
    }

    private func report(_ detail: String) { self.context.watch.report(Violation(.wholePromotion, detail)) }

    /// Those of the consumer groups; nil if faults hide them.
    private func groupOffsets(_ admin: Admin) async -> [String: [TopicPartition: Offset]]? {
        var offsets: [String: [TopicPartition: Offset]] = [:]
        do {
            for group in try await admin.groups() where group.type.lowercased() != "share" {
                offsets[group.id] = try await admin.committedOffsets(of: group.id)
            }
            return offsets
        } catch {
            return nil
        }
    }
}
