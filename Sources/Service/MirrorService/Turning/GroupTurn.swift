import Administration
import Client
import Core
import Messages
import Metadata
import Mirroring
import Networking

/// Gives our groups the offsets that `TurnedGroup` decides. Each step can be repeated.
struct GroupTurn: Sendable {
    let link: MirrorLink
    let clients: LinkClients
    /// Whether it is part of a reversal, which cuts nothing.
    let isPlanned: Bool
    /// The final ends of the turned partitions.
    var ends: [TopicPartition: Offset] = [:]
    /// The topics that lose records.
    var shortened: Set<String> = []

    /// Refuses if a group with members reads a shortened topic. They would keep their positions beyond the cut.
    func requireNoReaders() async throws {
        guard !self.shortened.isEmpty else { return }
        var readers: [Difference] = []
        for group in try await self.groups() where group.hasMembers {
            if let reader = try await self.reader(group, offsets: try await self.offsets(of: group)) {
                readers.append(reader)
            }
        }
        try TurnHalt.require(none: readers, isRefusal: true)
    }

    /// Returns the groups that keep their offsets because they have members.
    func correctAll() async throws -> [Omission] {
        let groups = try await self.groups()
        let chosen = Set(groups.map(\.id).filter(LinkRound.groupMatcher(self.link, withQueues: true)))
        var omissions: [Omission] = []
        for start in stride(from: 0, to: groups.count, by: LinkRound.groupsAtOnce) {
            let part = groups[start...].prefix(LinkRound.groupsAtOnce)
            let results = await part.concurrentMap { group -> Result<[Omission], TurnHalt> in
                do {
                    return .success(try await self.correct(group, isChosen: chosen.contains(group.id)))
                } catch {
                    return .failure(TurnHalt(error: error))
                }
            }
            for result in results { omissions += try result.get() }
        }
        return omissions
    }

    private func groups() async throws -> [ListedGroup] {
        // No broker lists the groups of a partition that has no leader.
        let before = try await self.coordinators()
        let groups = try await self.clients.ours.groups()
        let after = try await self.coordinators()
        guard before == after, after.allSatisfy({ $0 >= 0 }) else {
            throw TurnHalt.delay("some groups have no coordinator; start the brokers that are down")
        }
        return groups.filter { !InternalTopic.isProbeGroup($0.id) }
    }

    private func coordinators() async throws -> [NodeID] {
        try await self.clients.ours.topics([InternalTopic.offsets]).flatMap(\.partitions).map(\.leader)
    }

    private func offsets(of group: ListedGroup) async throws -> [TopicPartition: Offset] {
        try await self.clients.ours.offsets(of: group.id, isShareGroup: group.isShareGroup).filter { $0.value >= 0 }
    }

    /// Nil unless the members of the group must stop.
    private func reader(_ group: ListedGroup, offsets: [TopicPartition: Offset]) async throws -> Difference? {
        guard !self.isPlanned else { return nil }
        let members = try await self.clients.ours.describeGroup(group.id)?.members ?? []
        let read: [TopicPartition] = members.flatMap(\.partitions) + Array(offsets.keys)
        let affected = read.filter { name in
            if let offset = offsets[name], let end = self.ends[name], offset > end { return true }
            return self.shortened.contains(name.topic)
        }
        return affected.min().map {
            Difference($0.topic, nil, "group '\(group.id)' has members here, which would skip records; stop them")
        }
    }

    private func correct(_ group: ListedGroup, isChosen: Bool) async throws -> [Omission] {
        let admin = self.clients.ours
        let ours = try await self.offsets(of: group).filter { self.ends[$0.key] != nil }
        if group.hasMembers, let reader = try await self.reader(group, offsets: ours) {
            throw TurnHalt([reader], isRefusal: false)
        }
        guard !ours.isEmpty else { return [] }
        guard !group.hasMembers else {
            return [Omission(.group, group.id, "it has members at the old source, which keep their offsets; move them")]
        }
        var source: [TopicPartition: GroupPosition] = [:]
        var omissions: [Omission] = []
        do throws(ClientError) {
            if isChosen { source = try await self.sourcePositions(of: group) }
        } catch {
            if error.code == .refused(.groupAuthorizationFailed) {
                omissions = [Omission(.group, group.id, "the mirror's user lacks Describe on it at the new source")]
            } else if error.code != .refused(.groupIDNotFound) {
                throw error
            }
        }
        let turned = TurnedGroup(
            ours: ours, source: source, ends: self.ends, mayHaveLaterState: group.isShareGroup && !self.isPlanned,
            mayHaveLostJobs: !group.isShareGroup && RedriveGroup.matches(group.id) && !self.shortened.isEmpty)
        if let first = turned.dropped.min() {
            try await admin.deleteOffsets(turned.dropped.sorted(), of: group.id)
            let reason =
                "the letters of \(first.topic) that only this site has sent back or discarded are listed again, "
                + "because their jobs may have been cut"
            omissions.append(Omission(.group, group.id, reason))
        }
        var plain = turned.own
        if group.isShareGroup {
            plain.merge(turned.copied.mapValues(\.offset)) { $1 }
        } else if !turned.copied.isEmpty {
            // Only a group without commits of its own follows its source backwards. After a crash between these two
            // requests, the first round copies the offsets.
            try await admin.deleteOffsets(Array(turned.copied.keys), of: group.id)
            try await admin.commit(OffsetCommitRequest.copying(turned.copied, of: group.id, as: .copied))
        }
        if !plain.isEmpty { try await admin.setOffsets(plain, of: group.id, isShareGroup: group.isShareGroup) }
        return omissions
    }

    private func sourcePositions(of group: ListedGroup) async throws(ClientError) -> [TopicPartition: GroupPosition] {
        let admin = self.clients.source
        if group.isShareGroup {
            return try await admin.shareOffsets(of: group.id).mapValues { GroupPosition($0.start) }
        }
        return try await admin.commits(of: group.id).mapValues { GroupPosition($0.offset, metadata: $0.metadata ?? "") }
    }
}
