import Administration
import Client
import Core
import Metadata
import Mirroring
import Schemas

/// Copies topics, configs, groups, ACLs and schemas of a link once.
struct LinkRound {
    /// What a broker keeps between its rounds.
    struct Memory: Sendable {
        var topics = LinkTopics()
        var absences = Absences()
        /// The last topic whose configs were compared.
        var configured = ""
        /// By topic. Contains no empty values.
        var omittedConfigs: [String: [Omission]] = [:]
        var schemas = SchemaCopy()
        var lateWrites = LateWrites()
        var heldOffsets = HeldOffsets()
    }

    enum Kind {
        /// One of those that the keeper makes all the time.
        case periodic
        /// It compares everything, because a person waits for it.
        case whole
        /// Like `whole`, but changes nothing.
        case dryRun
        /// Like `periodic`, but leaves the topics alone, because they are about to fail over.
        case parting
    }

    let link: MirrorLink
    let kind: Kind
    let mirrors: Mirrors
    let clients: LinkClients
    var memory = Memory()
    /// The topics of a promotion. Only their offsets are copied then.
    var promoted: Set<String>?
    /// Whether it prepares a reversal or, with `promoted`, is its last round.
    var isReversal = false
    /// Whether a new topic waits for the source to tell its start.
    var awaitsStart = false
    var report = RoundReport()
    /// In a dry run, the groups that have offsets for the new topics.
    var foundGroups: [String] = []
    private(set) var newTopics: [SourceTopic] = []

    /// The configs of this many mirrored topics are compared in a periodic round.
    private static let configuredMax = 500
    /// Keeps a report small. Faults come first.
    private static let omissionsMax = 1000

    init(_ kind: Kind, of link: MirrorLink, _ mirrors: Mirrors, _ clients: LinkClients) {
        (self.kind, self.link, self.mirrors, self.clients) = (kind, link, mirrors, clients)
    }

    mutating func run() async {
        do {
            let source = try await self.clients.describeSource(nil, of: self.link)
            try await self.findLateWrites(source)
            guard self.link.state == .active else { return }
            let status = await self.mirrors.status(of: self.link, updating: &self.memory.topics)
            if self.kind != .parting { try await self.copyTopics(source, status) }
            try await self.copyGroups(source, status)
            if self.link.copiesACLs { try await self.copyACLs(source) }
            if self.link.copiesSchemas {
                self.report.omissions += status.topics.compactMap(\.schemaOmission)
                self.report.omissions += await self.memory.schemas.copy(source, self.clients, kind: self.kind)
            } else {
                await self.findOtherRegistry(source)
            }
            try await self.findUpstreamLag(status)
        } catch let error as ClientError {
            self.report.problem = MirrorProblem(source: error)
        } catch {
            self.report.problem = error as? MirrorProblem ?? MirrorProblem("\(error)")
        }
        self.report.omissions = Array(self.report.omissions.sorted().prefix(Self.omissionsMax))
    }

    /// Whether one of `patterns` matches all of a name.
    static func matcher(_ patterns: [String]) -> (String) -> Bool {
        let expressions = patterns.compactMap(RegularExpression.init)
        return { name in expressions.contains { $0.matches(name) } }
    }

    // MARK: - Topics

    private mutating func copyTopics(_ source: ClientMetadata, _ status: MirrorStatus) async throws {
        let image = self.memory.topics.image
        let plan = TopicPlan(
            status.topics, source: source.sourceTopics, image: image,
            isReserved: Self.matcher(self.link.reservedTopics), isChosen: self.isChosen)
        self.report.omissions += plan.omissions
        for (topic, mirror) in self.memory.topics[.failed] where self.kind == .whole {
            let reason = "it has failed: \(mirror.reason ?? "")"
            self.report.omissions.append(Omission(.topic, topic.name, reason, isFault: true))
        }
        let unreadable = Set(try await self.clients.source.unreadable(among: plan.new.map(\.name)))
        self.report.omissions += unreadable.map {
            Omission(.topic, $0, "the source's user lacks Read on it", isFault: true)
        }
        let new = plan.new.filter { !unreadable.contains($0.name) }
        let mirrored = plan.mirrored.map(\.source.name)
        let configs = try await self.configs(of: new.map(\.name) + self.nextToConfigure(mirrored))
        let kept = Set(self.memory.omittedConfigs.isEmpty ? [] : new.map(\.name) + mirrored)
        self.memory.omittedConfigs = self.memory.omittedConfigs.filter { kept.contains($0.key) }
        self.report.omissions += self.memory.omittedConfigs.values.joined()
        // A topic that was created without its configs would lose records at its promotion.
        let configured = new.filter { configs == nil || configs?[$0.name] != nil }
        let started = try await self.starting(configured.map { FollowedTopic($0, configs: configs?[$0.name]) }, source)
        let startedNames = Set(started.map(\.name))
        self.newTopics = configured.filter { startedNames.contains($0.name) }
        guard self.kind != .dryRun else { return }

        let needed = try await self.withoutInherited(configs ?? [:], in: image)
        let changed = plan.mirrored.compactMap { topic, ours in
            FollowedTopic(changing: ours, to: topic, configs: needed[topic.name], image: image)
        }
        let followed = await self.addingSeenStarts(to: started + changed, source, image: image)
        try await self.follow(followed)
        try await self.noteStarted()
        try await self.fail(self.memory.absences.failures(in: plan, now: self.mirrors.now), among: status.topics)
    }

    private mutating func fail(_ failures: [MovedTopic], among ours: [MirrorStatus.Topic]) async throws(MirrorRefusal) {
        guard !failures.isEmpty else { return }
        let image = self.memory.topics.image
        let names = failures.compactMap { image.topic(id: $0.id)?.name }
        let views: [ClientMetadata]
        do {
            views = try await self.clients.viewsOfAllBrokers(names, of: self.link)
        } catch {
            let reason = "it seems to be deleted at the source, but \(error)"
            return self.report.omissions += names.map { Omission(.topic, $0, reason, isFault: true) }
        }
        let plans = views.map { TopicPlan(ours, source: $0.sourceTopics, image: image, isChosen: { _ in false }) }
        let certain = failures.filter { topic in
            plans.allSatisfy { $0.absent[topic.id] ?? $0.replaced[topic.id] != nil }
        }
        _ = try await self.mirrors.move(certain, of: self.link)
    }

    /// Whether the link's patterns select a topic.
    var isChosen: (String) -> Bool {
        let (isIncluded, isExcluded) = (Self.matcher(self.link.topics), Self.matcher(self.link.excludedTopics))
        return { isIncluded($0) && !isExcluded($0) }
    }

    /// - Parameter mirrored: in ascending order.
    private mutating func nextToConfigure(_ mirrored: [String]) -> [String] {
        guard self.kind == .periodic, mirrored.count > Self.configuredMax else { return mirrored }
        let later = Array(mirrored.drop { $0 <= self.memory.configured }.prefix(Self.configuredMax))
        self.memory.configured = later.count < Self.configuredMax ? "" : later.last ?? ""
        return later
    }

    /// Nil if the source cannot tell configs. Topics whose configs it refuses are left out.
    private mutating func configs(of topics: [String]) async throws(ClientError) -> [String: ConfigCopy]? {
        var copies: [String: ConfigCopy] = [:]
        let outcomes: [AdminOutcome<SettingOwner, [DescribedSetting]>]
        do {
            outcomes = try await self.clients.source.settings(of: topics.map { .topic($0) })
        } catch {
            guard error.code == .unsupported else { throw error }
            self.report.omissions.append(
                Omission(
                    .config, "all topics",
                    "Kafka 0.10 does not tell them. Mirrors keep their records forever; set their configs here before the promotion"
                ))
            return nil
        }
        // Most topics have the previous topic's configs. A copy with omissions names its topic, so it is not reused.
        var previous: (settings: [DescribedSetting], copy: ConfigCopy)?
        for outcome in outcomes {
            let name = outcome.subject.resourceName
            switch outcome.result {
            case .success(let settings):
                let copy = (previous?.settings == settings ? previous?.copy : nil) ?? self.copy(of: settings, in: name)
                if copy.omissions.isEmpty { previous = (settings, copy) }
                copies[name] = copy
                self.memory.omittedConfigs[name] = copy.omissions.isEmpty ? nil : copy.omissions
            case .failure(let error):
                let isDenied = error.code == .refused(.topicAuthorizationFailed)
                let reason = isDenied ? "the source's user lacks DescribeConfigs on it" : "the source refuses \(error)"
                self.memory.omittedConfigs[name] = [Omission(.topic, name, reason, isFault: true)]
            }
        }
        return copies
    }

    private func copy(of settings: [DescribedSetting], in topic: String) -> ConfigCopy {
        let values = Dictionary(settings.compactMap { one in one.value.map { (one.name, $0) } }) { $1 }
        return ConfigCopy(
            of: topic, values: values, own: Set(settings.filter(\.isOwn).map(\.name)),
            safeguards: FollowedConfigs.safeguards(of: self.link))
    }

    /// Only topics that were here before their mirror inherit any of these configs. A new copy gets them all.
    private func withoutInherited(_ copies: [String: ConfigCopy], in image: MetadataImage) async throws -> [String:
        ConfigCopy]
    {
        var owners: [SettingOwner] = []
        for name in copies.keys.sorted() where image.mirrorTopic(named: name)?.followsConfigs == true {
            let stored: [String: String] = image.configuration(of: .topic(name))
            if let copy = copies[name], copy.configs.contains(where: { stored[$0.name] == nil }) {
                owners.append(.topic(name))
            }
        }
        guard !owners.isEmpty else { return copies }
        var needed = copies
        for outcome in try await self.clients.ours.settings(of: owners) {
            guard case .success(let settings) = outcome.result else { continue }
            let name = outcome.subject.resourceName
            let stored: [String: String] = image.configuration(of: .topic(name))
            var inherited: [String: String] = [:]
            for one in settings where !one.isOwn && stored[one.name] == nil { inherited[one.name] = one.value }
            needed[name]?.leaveOut(inherited: inherited)
        }
        return needed
    }

    private mutating func follow(_ topics: [FollowedTopic]) async throws(MirrorRefusal) {
        var rest = topics[...]
        while !rest.isEmpty {
            // The records of the topics before the last one must stay below half a batch.
            var weight = 0
            let part = Array(
                rest.prefix { topic in
                    defer { weight += Int(topic.partitionCount) + 25 }
                    return weight < MirrorChange.partitionsMax
                })
            rest = rest.dropFirst(part.count)
            let known = self.mirrors.image.topicIDs
            for (topic, refusal) in zip(part, try await self.mirrors.send(.follow(part, link: self.link.id))) {
                if let refusal {
                    self.report.omissions.append(Omission(.topic, topic.name, refusal.description, isFault: true))
                } else if known[topic.name] == nil {
                    self.report.createdTopics.append(topic.name)
                }
            }
        }
    }

    private mutating func findUpstreamLag(_ status: MirrorStatus) async throws {
        let topics = try await self.clients.source.upstreamTopics(waitSeconds: self.promoted == nil ? 0 : 6)
        guard !topics.isEmpty else { return }
        let copied = Set(status.topics.filter(\.mirror.isFollowing).map(\.name) + self.newTopics.map(\.name))
        for topic in topics where copied.contains(topic.name) {
            if let omission = topic.omission(isLast: self.promoted != nil) { self.report.omissions.append(omission) }
        }
        if self.kind != .dryRun { await self.storeSkips(of: topics.filter { copied.contains($0.name) }) }
    }

    /// Has the controller commit what earlier mirrors have skipped, because a failover must name it without the source.
    private mutating func storeSkips(of topics: [UpstreamTopic]) async {
        let mirrors = self.mirrors
        let new = topics.filter { $0.hasUnstoredSkips(in: mirrors.image) }
        guard !new.isEmpty else { return }
        // A controller that does not answer must not hold up the round.
        _ = await mirrors.within(.seconds(1)) { () async throws -> Bool in
            for topic in new {
                guard let id = mirrors.image.topicIDs[topic.name] else { continue }
                var gaps = CopyGaps()
                gaps.upstreamSkippedCount = topic.skippedCount
                _ = try await mirrors.send(.note(gaps, topic: id))
            }
            return await mirrors.wait { !new.contains { $0.hasUnstoredSkips(in: mirrors.image) } }
        }
        for topic in new where topic.hasUnstoredSkips(in: mirrors.image) {
            let reason = "earlier mirrors of the chain skipped up to \(topic.skippedCount) of its offsets"
            self.report.omissions.append(Omission(.topic, topic.name, reason))
        }
    }

    private mutating func findOtherRegistry(_ source: ClientMetadata) async {
        guard source.topics[ForeignLog.topic] ?? source.topics[InternalTopic.schemas] != nil,
            await self.mirrors.registry().size.bytes > 0
        else { return }
        let reason =
            "both sides have a registry, and ids from before the mirror may mean other schemas here; --schemas checks that"
        self.report.omissions.append(Omission(.schema, "all", reason))
    }

    private mutating func findLateWrites(_ source: ClientMetadata) async throws {
        self.memory.topics.update(self.link, from: self.mirrors.image)
        let all = self.memory.topics[.promoted]
        let promoted = all.filter { topic, mirror in
            source.topics[topic.name].map { mirror.mayBeCopy(of: $0.id) } == true
        }
        let ends = await self.clients.source.offsets(.end, of: promoted.compactMap { source.topics[$0.topic.name] })
        self.memory.lateWrites.keep(Set(all.map(\.topic.id)))
        var late: [TopicImage] = []
        for (topic, mirror) in promoted where self.memory.lateWrites.isLate(topic, mirror, ends: ends[topic.name] ?? [])
        {
            late.append(topic)
        }
        guard !late.isEmpty else { return }
        // After a turn, the source's topics grow because they copy ours. What they copy from a third cluster is late.
        var turned: Set<TopicID> = []
        do {
            turned = try await self.clients.lineage(of: self.link.name).followedIDs
        } catch let halt as TurnHalt {
            // A refusal means that the source shows no such mirror.
            guard halt.isRefusal else { throw MirrorProblem(halt.differences.map(\.reason).joined(separator: "; ")) }
        }
        self.report.lateTopics = late.filter { !turned.contains($0.id) }.map(\.name)
    }

    // MARK: - ACLs

    private mutating func copyACLs(_ source: ClientMetadata) async throws {
        let entries: [AccessControlEntry]
        do throws(ClientError) {
            entries = try await self.clients.source.accessControlEntries()
        } catch {
            guard error.code != .timedOut, error.code != .closed else { throw error }
            let isAbsent = error.code == .unsupported || error.code == .refused(.securityDisabled)
            let reason =
                isAbsent
                ? "the source has none, or cannot tell them" : "the source's user lacks Describe on the cluster"
            return self.report.omissions.append(Omission(.acl, "all", reason, isFault: !isAbsent))
        }
        let copy = AccessCopy(
            entries, of: self.link, new: self.newTopics.map(\.name), image: self.mirrors.image, isTopic: self.isChosen,
            isGroup: Self.matcher(self.link.groups))
        self.report.omissions += copy.omissions
        await self.findMissingUsers()
        guard let change = try await self.change(to: copy, of: entries, source), self.kind != .dryRun,
            case let refusal?? = try await self.mirrors.send(change).first
        else { return }
        self.report.omissions.append(Omission(.acl, "some", refusal.description, isFault: true))
    }

    /// The one change that stores a copy of the source's `entries` with the members of its roles; nil if none is due.
    private mutating func change(
        to copy: AccessCopy, of entries: [AccessControlEntry], _ source: ClientMetadata
    ) async throws -> MirrorChange? {
        let image = self.mirrors.image
        let owned = self.link.members(in: image)
        let isGranted = self.link.hasGranted(copy.entries, in: image)
        let grant = MirrorChange.grant(copy.entries, link: self.link.id)
        if owned.isEmpty, copy.entries.allSatisfy({ $0.role == nil }) { return isGranted ? nil : grant }
        let members = try await self.clients.source.roleMembers()
        let roles = RoleCopy(members, for: copy, of: self.link, ours: image.accessControl)
        self.report.omissions += roles.omissions
        if isGranted, roles.members == owned { return nil }
        guard let broker = source.brokers.keys.min(),
            try await self.clients.source.has(entries, with: members, at: .broker(broker))
        else {
            let reason = "the source changed ACLs or roles while they were read; the next round copies them"
            self.report.omissions.append(Omission(.acl, "some", reason, isFault: true))
            return nil
        }
        if owned.isEmpty, roles.members.isEmpty { return grant }
        return MirrorChange.enroll(roles.members.map(\.description), granting: copy.entries, link: self.link.id)
    }

    private mutating func findMissingUsers() async {
        do {
            let ours = Set(try await self.clients.ours.scramUsers().map(\.name))
            self.report.omissions += try await self.clients.source.scramUsers().filter { !ours.contains($0.name) }.map {
                Omission(.user, $0.name, "passwords cannot be read; add it with 'apus users'")
            }
        } catch {
            self.report.omissions.append(Omission(.user, "all", "they cannot be compared: \(error)"))
        }
    }
}

extension Admin {
    /// Whether one broker has both at the same time. Old ACLs with new members could allow what the source never did.
    fileprivate func has(
        _ entries: [AccessControlEntry], with members: [RoleMember], at broker: RequestTarget
    ) async throws(ClientError) -> Bool {
        let before = try await self.roleMembers(at: broker)
        let current = try await self.accessControlEntries(at: broker)
        let after = try await self.roleMembers(at: broker)
        return before == members && current == entries && after == members
    }
}

extension UpstreamTopic {
    fileprivate func hasUnstoredSkips(in image: MetadataImage) -> Bool {
        guard self.skippedCount > 0, let mirror = image.mirrorTopic(named: self.name) else { return false }
        return self.skippedCount > mirror.gaps.upstreamSkippedCount
    }
}

extension ClientMetadata {
    fileprivate var sourceTopics: [SourceTopic] {
        self.topics.values.map {
            SourceTopic(name: $0.name, id: $0.id, isInternal: $0.isInternal, partitionCount: $0.partitions.count)
        }
    }
}
