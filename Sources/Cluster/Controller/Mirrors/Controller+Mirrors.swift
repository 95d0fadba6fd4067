import ApusCore
import Authorization
package import ClusterMetadata
package import KafkaStoredMessages
package import StateMachine

extension Controller {
    /// Changes a link or its topics. Each topic succeeds or fails alone.
    package mutating func change(
        _ change: MirrorChange, context: ControllerContext
    ) -> CommandResult<MetadataRecord, [MirrorRefusal?]> {
        var draft = self.draft(at: context.appendOffset)
        var refusals: [MirrorRefusal?] = []
        for part in change.independentParts {
            do throws(ControllerError) {
                try self.perform(part, in: &draft, context: context)
                refusals.append(nil)
            } catch {
                refusals.append(MirrorRefusal(error.code, error.message ?? error.code.description))
            }
        }
        // Only the deletion of a link or of missed cuts can have more records than a batch.
        let isAtomic = draft.records.count <= RecordDraft.userRecordsMax
        return self.finish(draft, refusals, now: context.now, isAtomic: isAtomic)
    }

    private mutating func perform(
        _ change: MirrorChange, in draft: inout RecordDraft, context: ControllerContext
    ) throws(ControllerError) {
        switch change {
        case .create(let link): try draft.createLink(link)
        case .replace(let old, let new): try draft.replaceLink(old, by: new)
        case .delete(let id): try draft.deleteLink(id)
        case .note(let gaps, let topic): try draft.addGaps(gaps, to: topic)
        case .follow(let topics, let id):
            let link = try draft.activeLink(id)
            for topic in topics { try self.follow(topic, of: link, in: &draft, context: context) }
        case .move(let topics, let id):
            let link = try draft.link(id)
            for topic in topics {
                if case .recopy(let count) = topic.move {
                    try self.recopy(topic.id, partitionCount: count, of: link, in: &draft, context: context)
                } else {
                    try draft.move(topic, of: link, at: context.time)
                }
            }
        case .grant(let entries, let id):
            let link = try draft.activeLink(id)
            try self.grant(entries, for: link, in: &draft)
        case .beginTurn(let link): try draft.beginTurn(link)
        case .stop(let topics, let id):
            let link = try draft.link(id)
            for topic in topics { try draft.stop(topic, for: link, at: context.time) }
        case .release(let id): try draft.releaseLink(id)
        case .adopt(let entries, let id):
            let link = try draft.link(id)
            try self.adopt(entries, for: link, in: &draft)
        case .enroll(let members, let id):
            let link = try draft.link(id)
            try Self.enroll(members, for: link, in: &draft)
        }
    }

    /// Refuses a client's change of what a link keeps.
    static func checkNotMirrored(_ change: ConfigurationChange, in image: MetadataImage) throws(ControllerError) {
        guard change.resource.kind == .topic else { return }
        let changed = change.entries.filter { $0.value != change.previous[$0.key] }.map(\.key)
        guard !changed.contains(MirrorTopic.key) else {
            throw ControllerError(.invalidConfig, "Unknown topic config name: \(MirrorTopic.key)")
        }
        // These decide whether a log can be cut.
        let fixed = [CloudConfigKey.storage, CloudConfigKey.tiering, "cleanup.policy"]
        if let mirror = image.mirrorTopic(named: change.resource.name), mirror.isTurning,
            let name = changed.first(where: { fixed.contains($0) })
        {
            throw ControllerError(
                .policyViolation, "\(name) of this topic cannot change until mirror '\(mirror.link)' has turned.")
        }
        guard let mirror = image.mirrorTopic(named: change.resource.name), mirror.followsConfigs,
            mirror.state != .promoted, let name = changed.first(where: FollowedConfigs.names.contains)
        else { return }
        throw ControllerError(
            .policyViolation,
            "\(name) of this topic follows the source of mirror '\(mirror.link)'. Change it there, or promote the topic."
        )
    }

    /// This many role members with the longest names fit into a batch.
    private static let enrolledMax = 4000

    /// Makes the link the owner of exactly these role members.
    private static func enroll(_ texts: [String], for link: MirrorLink, in draft: inout RecordDraft)
        throws(ControllerError)
    {
        guard link.state == .active || link.state == .turning else {
            throw ControllerError(.policyViolation, "the mirror is \(link.state)")
        }
        let members = texts.compactMap { RoleMember($0) }
        guard members.count == texts.count else { throw ControllerError(.invalidRequest, "a role member is invalid") }
        let wanted = Set(members)
        let gone = link.members(in: draft.image).filter { !wanted.contains($0) }
        // Removals come first, so that a refused addition does not hold up a revocation.
        for member in gone + members {
            guard draft.records.count < Self.enrolledMax else {
                throw ControllerError(.throttlingQuotaExceeded, "further role members follow in the next attempt")
            }
            try draft.set(member, origin: wanted.contains(member) ? link.memberOrigin : nil)
        }
    }

    /// Gives ACLs new ids. Each is removed and added in the same batch, so no broker is ever without it.
    private mutating func adopt(
        _ entries: [AccessControlEntry], for link: MirrorLink, in draft: inout RecordDraft
    ) throws(ControllerError) {
        let wanted = Set(entries)
        let links = draft.image.mirrorLinks
        let found = draft.image.accessControl.entries.filter { wanted.contains($0.value) }.sorted { $0.key < $1.key }
        for (old, entry) in found where !links.contains(where: { $0.owns(old) }) {
            guard draft.records.count + 2 <= RecordDraft.userRecordsMax else {
                throw ControllerError(.throttlingQuotaExceeded, "further ACLs follow in the next attempt")
            }
            var removal = RemoveAccessControlEntryRecord()
            removal.id = old
            draft.append(.removeAccessControlEntry(removal))
            let new = KafkaUUID(high: UInt64(bitPattern: link.id), low: self.random.next())
            draft.append(.accessControlEntry(entry.record(id: new)))
        }
    }

    /// Adds the missing ACLs of `entries`, and removes all other ACLs that the link has added before.
    private mutating func grant(
        _ entries: [AccessControlEntry], for link: MirrorLink, in draft: inout RecordDraft
    ) throws(ControllerError) {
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

extension MirrorChange {
    /// The parts that succeed or fail alone. The response has an entry for each part.
    fileprivate var independentParts: [MirrorChange] {
        switch self {
        case .follow(let topics, let link): topics.map { .follow([$0], link: link) }
        case .move(let topics, let link): topics.map { .move([$0], link: link) }
        case .stop(let topics, let link): topics.map { .stop([$0], link: link) }
        case .create, .replace, .delete, .grant, .note, .beginTurn, .release, .adopt, .enroll: [self]
        }
    }
}
