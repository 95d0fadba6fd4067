import ApusCore
import Authorization
import BrokerReports
import ClusterMetadata
import KafkaProtocol
package import KafkaStoredMessages
import LossReports
package import MirrorMetadata
package import StateMachine

extension Controller {
    /// Changes a link or its topics. Each topic succeeds or fails alone.
    package mutating func change(
        _ change: MirrorChange, context: ControllerContext
    ) -> CommandResult<MetadataRecord, [MirrorRefusal?]> {
        var draft = self.draft(at: context.appendOffset)
        func attempt(_ body: () throws(ControllerError) -> Void) -> MirrorRefusal? {
            do { try body() } catch { return MirrorRefusal(error.code, error.message ?? error.code.description) }
            return nil
        }
        let refusals: [MirrorRefusal?] =
            switch change {
            case .create(let link): [attempt { () throws(ControllerError) in try Self.create(link, in: &draft) }]
            case .replace(let old, let new):
                [attempt { () throws(ControllerError) in try Self.replace(old, by: new, in: &draft) }]
            case .delete(let link): [attempt { () throws(ControllerError) in try Self.delete(link, in: &draft) }]
            case .follow(let topics, let link):
                topics.map { topic in
                    attempt { () throws(ControllerError) in try self.follow(topic, link, in: &draft, context: context) }
                }
            case .move(let topics, let link):
                topics.map { topic in
                    attempt { () throws(ControllerError) in try Self.move(topic, link, in: &draft, at: context.time) }
                }
            case .grant(let entries, let link):
                [attempt { () throws(ControllerError) in try self.grant(entries, link, in: &draft) }]
            case .note(let gaps, let topic):
                [attempt { () throws(ControllerError) in try Self.addGaps(gaps, to: topic, in: &draft) }]
            }
        // Only a deletion has more records than a batch. Its link goes last, so that it can be repeated.
        return self.finish(
            draft, refusals, now: context.now, isAtomic: draft.records.count <= RecordDraft.userRecordsMax)
    }

    // MARK: - Links

    private static func link(_ id: Int64, in image: MetadataImage) throws(ControllerError) -> MirrorLink {
        guard let link = MirrorLink.with(id: id, in: image) else {
            throw ControllerError(.resourceNotFound, "the mirror was deleted")
        }
        return link
    }

    private static func activeLink(_ id: Int64, in image: MetadataImage) throws(ControllerError) -> MirrorLink {
        let link = try Self.link(id, in: image)
        guard link.state == .active else { throw ControllerError(.policyViolation, "the mirror is \(link.state)") }
        return link
    }

    private static func checkBrokers(in image: MetadataImage) throws(ControllerError) {
        guard let broker = MirrorFeature.lacking(in: image).first else { return }
        throw ControllerError(.policyViolation, MirrorFeature.refusal(for: broker))
    }

    private static func create(_ link: MirrorLink, in draft: inout RecordDraft) throws(ControllerError) {
        let stored = draft.image.configuration(of: MirrorLink.resource)
        guard MirrorLink.named(link.name, in: draft.image)?.id != link.id else { return }
        guard stored[link.key] == nil else {
            throw ControllerError(.duplicateResource, "mirror '\(link.name)' exists already")
        }
        guard stored.count < MirrorLink.countMax else {
            throw ControllerError(.policyViolation, "a cluster has at most \(MirrorLink.countMax) mirrors; delete one")
        }
        try Self.checkBrokers(in: draft.image)
        try Self.store(link, in: &draft)
    }

    private static func replace(
        _ old: MirrorLink, by new: MirrorLink, in draft: inout RecordDraft
    ) throws(ControllerError) {
        let current = try Self.link(new.id, in: draft.image)
        guard current != new else { return }
        guard current == old, old.name == new.name else {
            throw ControllerError(.policyViolation, "the mirror was changed meanwhile; try again")
        }
        if new.state == .ended { try Self.checkPromoted(new, in: draft.image) }
        try Self.store(new, in: &draft)
    }

    private static func delete(_ id: Int64, in draft: inout RecordDraft) throws(ControllerError) {
        guard let link = MirrorLink.with(id: id, in: draft.image) else { return }
        try Self.checkPromoted(link, in: draft.image)
        for (topic, _) in MirrorTopic.all(of: link.name, in: draft.image) {
            draft.set(MirrorTopic.key, to: nil, of: .topic(topic.name))
        }
        draft.set(RegistryMark.mirroredKey, to: "00", of: LossReportStore.resource)
        draft.set(link.key, to: nil, of: MirrorLink.resource)
    }

    private static func checkPromoted(_ link: MirrorLink, in image: MetadataImage) throws(ControllerError) {
        guard let open = MirrorTopic.all(of: link.name, in: image).first(where: { $0.mirror.state != .promoted })
        else { return }
        throw ControllerError(
            .policyViolation,
            "topic '\(open.topic.name)' is still a mirror; promote the topics or fail them over, or pause the mirror "
                + "and delete them")
    }

    private static func store(_ link: MirrorLink, in draft: inout RecordDraft) throws(ControllerError) {
        let value = link.hexadecimal
        if let tooLong = Self.valueTooLong([link.key: value]) { throw tooLong }
        draft.set(link.key, to: value, of: MirrorLink.resource)
    }

    // MARK: - Topics

    private mutating func follow(
        _ source: FollowedTopic, _ linkID: Int64, in draft: inout RecordDraft, context: ControllerContext
    ) throws(ControllerError) {
        let link = try Self.activeLink(linkID, in: draft.image)
        guard draft.records.count <= RecordDraft.userRecordsMax / 2 else {
            throw ControllerError(.throttlingQuotaExceeded, "it waits for the topics before it")
        }
        let configs = source.configs.map { Dictionary($0.map { ($0.name, $0.value) }) { $1 } }
        guard let topic = draft.image.topic(named: source.name) else {
            return try self.create(source, configs: configs, link, in: &draft, context: context)
        }
        guard let before = MirrorTopic(of: topic.name, in: draft.image), before.link == link.name, before.isFollowing,
            before.mayBeCopy(of: source.sourceID)
        else { throw ControllerError(.topicAlreadyExists, "a topic of this name exists here, and is not its mirror") }

        var mirror = before
        if mirror.sourceID == .zero { mirror.sourceID = source.sourceID }
        mirror.safeSince = max(mirror.safeSince, source.safeSince ?? .none)
        let kept = [draft.image.configuration(of: .topic(topic.name)), configs].map {
            $0?["delete.retention.ms"].flatMap { Int64($0) }
        }
        mirror.safeSince = MirrorTopic.safeSince(mirror.safeSince, keeping: kept[0], then: kept[1])
        if configs != nil { mirror.followsConfigs = true }
        if mirror != before { draft.set(MirrorTopic.key, to: mirror.hexadecimal, of: .topic(topic.name)) }
        if Int(source.partitionCount) > topic.partitions.count {
            var growth = CreatePartitionsRequest.CreatePartitionsTopic()
            (growth.name, growth.assignments) = (topic.name, nil)
            growth.count = min(source.partitionCount, Int32(topic.partitions.count + MirrorChange.partitionsMax))
            var charge = context.charge(strictFrom: 0)
            try self.addPartitions(growth, to: &draft, charge: &charge)
        }
        if let configs {
            try self.write(ConfigurationChange(of: .topic(topic.name), setting: configs, in: draft.image), in: &draft)
        }
    }

    private mutating func create(
        _ source: FollowedTopic, configs: [String: String]?, _ link: MirrorLink, in draft: inout RecordDraft,
        context: ControllerContext
    ) throws(ControllerError) {
        try Self.checkBrokers(in: draft.image)
        // Our default would delete at the promotion what the source has kept.
        let kept = configs ?? ["retention.ms": "-1", "retention.bytes": "-1"]
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = source.name
        topic.numPartitions = min(max(source.partitionCount, 1), Int32(MirrorChange.partitionsMax))
        topic.replicationFactor = Int16(clamping: link.replicationFactor ?? -1)
        topic.configs = kept.merging(link.storageConfigs) { $1 }.map { name, value in
            var config = CreateTopicsRequest.CreatableTopicConfig()
            (config.name, config.value) = (name, value)
            return config
        }
        var collisions = self.collisions
        let key = TopicName.collisionKey(source.name)
        for case .topic(let other) in draft.records where TopicName.collisionKey(other.name) == key {
            collisions[key] = [other.name]
        }
        var charge = context.charge(strictFrom: 0)
        _ = try self.createPlaced(topic, in: &draft, collisions: &collisions, charge: &charge)
        let mirror = MirrorTopic(
            link: link.name, sourceID: source.sourceID, followsConfigs: configs != nil, at: context.time)
        draft.set(MirrorTopic.key, to: mirror.hexadecimal, of: .topic(source.name))
    }

    private static func move(
        _ moved: MovedTopic, _ linkID: Int64, in draft: inout RecordDraft, at time: Timestamp
    ) throws(ControllerError) {
        let link = try Self.link(linkID, in: draft.image)
        guard let name = draft.image.topic(id: moved.id)?.name, let mirror = MirrorTopic(of: name, in: draft.image),
            mirror.link == link.name
        else { throw ControllerError(.unknownTopicID, "the topic was deleted here") }
        guard let next = mirror.moved(by: moved.move, cause: moved.cause, at: time) else {
            let cause = mirror.reason.map { "has failed: \($0)" } ?? "is \(mirror.state)"
            throw ControllerError(.policyViolation, "the topic \(cause)")
        }
        guard next != mirror else { return }
        let value = next.hexadecimal
        if let tooLong = Self.valueTooLong([MirrorTopic.key: value]) { throw tooLong }
        draft.set(MirrorTopic.key, to: value, of: .topic(name))
    }

    private static func addGaps(_ gaps: CopyGaps, to id: TopicID, in draft: inout RecordDraft) throws(ControllerError) {
        guard let name = draft.image.topic(id: id)?.name, let mirror = MirrorTopic(of: name, in: draft.image) else {
            return
        }
        var next = mirror
        next.gaps = mirror.gaps.merging(gaps)
        guard next != mirror else { return }
        let value = next.hexadecimal
        if let tooLong = Self.valueTooLong([MirrorTopic.key: value]) { throw tooLong }
        draft.set(MirrorTopic.key, to: value, of: .topic(name))
    }

    /// Refuses a client's change of what a link keeps.
    static func checkNotMirrored(_ change: ConfigurationChange, in image: MetadataImage) throws(ControllerError) {
        guard change.resource.kind == .topic else { return }
        let changed = change.entries.filter { $0.value != change.previous[$0.key] }.map(\.key)
        guard !changed.contains(MirrorTopic.key) else {
            throw ControllerError(.invalidConfig, "Unknown topic config name: \(MirrorTopic.key)")
        }
        guard let mirror = MirrorTopic(of: change.resource.name, in: image), mirror.followsConfigs,
            mirror.state != .promoted, let name = changed.first(where: FollowedConfigs.names.contains)
        else { return }
        throw ControllerError(
            .policyViolation,
            "\(name) of this topic follows the source of mirror '\(mirror.link)'. Change it there, or promote the topic."
        )
    }

    // MARK: - ACLs

    private mutating func grant(
        _ entries: [AccessControlEntry], _ linkID: Int64, in draft: inout RecordDraft
    ) throws(ControllerError) {
        let link = try Self.activeLink(linkID, in: draft.image)
        let wanted = Set(entries)
        let gone = draft.image.accessControl.entries.filter { link.owns($0.key) && !wanted.contains($0.value) }
            .sorted { $0.key < $1.key }
        let new = wanted.filter { !draft.image.accessControl.contains($0) }.sorted()
        if let invalid = new.first(where: { !$0.isKnown || !$0.isConcrete || Self.problem(with: $0) != nil }) {
            throw ControllerError(.invalidRequest, "the source has an ACL that Kafka 4.3 does not allow: \(invalid)")
        }
        // In this order, a change that takes several batches never allows more than its start or its end.
        var records: [MetadataRecord] = []
        for (added, removed) in [(AccessPermission.deny, AccessPermission.allow), (.allow, .deny)] {
            for entry in new where entry.permission == added {
                let id = KafkaUUID(high: UInt64(bitPattern: link.id), low: self.random.next())
                records.append(.accessControlEntry(entry.record(id: id)))
            }
            for (id, entry) in gone where entry.permission == removed {
                var record = RemoveAccessControlEntryRecord()
                record.id = id
                records.append(.removeAccessControlEntry(record))
            }
        }
        for record in records.prefix(RecordDraft.userRecordsMax) { draft.append(record) }
        guard records.count <= RecordDraft.userRecordsMax else {
            throw ControllerError(.throttlingQuotaExceeded, "further ACLs follow in the next round")
        }
    }
}
