package import Administration
import Client
import Configuration
import Coordination
package import Core
package import Metadata
import System

/// `apus groups describe`: the partitions of a group with their members and lag, as a table or as JSON.
package struct GroupReport: Hashable, Sendable {
    struct Row: Hashable, Sendable {
        var partition: TopicPartition
        /// Nil if there is no committed offset. For a share group, its start offset.
        var committed: Offset?
        /// Negative if the partition does not exist or has no leader.
        var end: Offset
        var hasLeader = true
        /// The member that reads the partition, or one of those in a share group; nil if there is none.
        var owner: DescribedGroup.Member?
        /// A sample of the first unread records.
        var unread: UnreadSample?
        /// The timestamp of the last record if the partition has no lag.
        var idleSince: Timestamp?
        /// The time of the last commit if the partition has no owner.
        var unownedSince: Timestamp?
        /// Only for a share group.
        var share: ShareOffset?
        var delivery: Delivery?
        /// The log start offset, only if the partition has neither an owner nor a committed offset.
        var logStart: Offset?

        /// The lag in records; nil if the owner has not committed yet.
        var lag: Int64? { self.measured(now: 0).records }

        /// The estimated stored size of the lag.
        var lagBytes: Int64? { self.measured(now: 0).bytes }

        /// The age of the first unread record in milliseconds.
        func lagTime(now: Timestamp) -> Int64? { self.measured(now: now).milliseconds }

        private func measured(now: Timestamp) -> PartitionLag {
            let position = self.committed ?? self.logStart
            let log = position.flatMap { self.unread?.log(from: $0, to: self.end) } ?? UnreadLog(end: self.end)
            let lag = PartitionLag(committed: position, log: log, now: now)
            return self.share.map { lag.ofQueue(unfinished: $0.lag) } ?? lag
        }
    }

    var group: DescribedGroup
    var rows: [Row]
    var now: Timestamp
    /// Why a streams group is not ready, if a broker has told.
    var obstacle: String?

    /// Combines committed offsets, assignments, log end offsets and timestamps.
    ///
    /// - Parameters:
    ///   - unread: samples of the records from the committed offsets on.
    ///   - newest: the timestamps of the last records of partitions without lag.
    ///   - shares: for a share group, the offsets of `committed` with their lags.
    ///   - leaderless: existing partitions without a leader, whose ends are unknown.
    ///   - logStarts: of the subscribed partitions with neither an owner nor a committed offset; negative if unknown.
    package init(
        _ group: DescribedGroup, committed: [TopicPartition: Offset], ends: [TopicPartition: Offset],
        unread: [TopicPartition: UnreadSample], newest: [TopicPartition: Timestamp],
        shares: [TopicPartition: ShareOffset] = [:], leaderless: Set<TopicPartition> = [],
        logStarts: [TopicPartition: Offset] = [:], now: Timestamp
    ) {
        self.group = group
        self.now = now
        var owners: [TopicPartition: DescribedGroup.Member] = [:]
        for member in group.members { for partition in member.partitions { owners[partition] = member } }
        self.rows = Set(committed.keys).union(owners.keys).union(logStarts.keys).sorted().map { partition in
            Row(
                partition: partition, committed: committed[partition].flatMap { $0 >= 0 ? $0 : nil },
                end: ends[partition] ?? .unknown, hasLeader: !leaderless.contains(partition),
                owner: owners[partition], unread: unread[partition],
                idleSince: newest[partition].flatMap { $0 >= 0 ? $0 : nil }, share: shares[partition],
                logStart: logStarts[partition])
        }
    }

    /// Members without partitions.
    var idleMembers: [DescribedGroup.Member] { self.group.members.filter(\.partitions.isEmpty) }

    /// A complaint for each reason why the share state of some partitions is unknown.
    package var gaps: [String] {
        Dictionary(grouping: self.rows, by: \.share?.problem).compactMap { problem, rows in
            guard let problem, let first = rows.first?.partition else { return nil }
            let others = rows.count > 1 ? " and \(rows.count - 1) more" : ""
            return "the lag of group '\(self.group.id)' leaves out \(first)\(others). \(problem)"
        }.sorted()
    }

    static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        try GroupsCommand.checkSelection(parsed)
        let (reports, problems) = try ClientSession.administer(parsed) { admin in
            var reports: [GroupReport] = []
            var problems: [String] = []
            for id in try await GroupsCommand.selectedGroups(parsed, admin, ofAllKinds: true) {
                do {
                    if let report = try await self.make(id, admin) {
                        reports.append(report)
                        if !parsed.has("--state"), !parsed.has("--members") { problems += report.gaps }
                    } else if !parsed.has("--all-groups") {
                        problems.append(await self.absence(of: id, admin))
                    }
                } catch let error as ClientError
                    where parsed.has("--all-groups") && error.code == .refused(.topicAuthorizationFailed)
                {
                    problems.append("group '\(id)' is left out: it has a topic that you may not describe")
                }
            }
            await self.addCommitTimes(to: &reports, admin)
            return (reports, problems)
        }
        if !parsed.has("--json") {
            let texts = reports.map {
                parsed.has("--state") ? $0.heading : parsed.has("--members") ? $0.membersText : $0.text
            }
            terminal.write(texts.joined(separator: "\n"))
        } else if let json = GroupsCommand.selectsOne(parsed)
            ? reports.first?.json : JSONValue.array(reports.map(\.json))
        {
            terminal.write(json.indentedText + "\n")
        }
        for problem in problems { terminal.complain(problem) }
        return problems.isEmpty ? 0 : reports.isEmpty ? 1 : AdminOutput.partialStatus
    }

    /// A group cannot be described while the feature of its kind is off.
    private static func absence(of id: String, _ admin: Admin) async -> String {
        do throws(ClientError) {
            if let kind = try await admin.listedGroup(id)?.type.lowercased(), ["share", "streams"].contains(kind) {
                return "group '\(id)' is a \(kind) group, and these are off; turn them on with `apus features upgrade "
                    + "--feature \(kind).version=1`"
                    + (kind == "streams" ? " and group.coordinator.rebalance.protocols" : "")
            }
        } catch {
            // The coordinator has just said that it cannot describe the group, which is all that is known then.
        }
        return "group '\(id)' does not exist"
    }

    /// The timeout for samples. Values that are unknown by then are not shown.
    private static let sampleMax = Interval.seconds(5)

    private static func make(_ id: String, _ admin: Admin) async throws -> GroupReport? {
        guard let group = try await admin.describeGroup(id) else { return nil }
        let isQueue = group.kind == .share
        let shares = isQueue ? try await admin.shareOffsets(of: id, mayBePartial: true) : [:]
        let committed = isQueue ? shares.mapValues(\.start) : try await admin.committedOffsets(of: id)
        let unowned = try await admin.unreadPartitions(of: group, committed: committed)
        let partitions = unowned.union(committed.keys).union(group.members.flatMap(\.partitions))
        // Deleted partitions have no log end offset, and only leaders know it.
        let leaders = try await admin.leaders(of: partitions)
        let ends = try await admin.listOffsets(leaders.filter { $0.value >= 0 }.mapValues { _ in .latest })
            .mapValues(\.offset)
        var logStarts = Dictionary(uniqueKeysWithValues: unowned.map { ($0, Offset.unknown) })
        let readable = logStarts.filter { ends[$0.key] != nil }.mapValues { _ in StartPosition.earliest }
        for (partition, found) in try await admin.listOffsets(readable) { logStarts[partition] = found.offset }
        var starts: [TopicPartition: Offset] = [:]
        var idle: [TopicPartition: StartPosition] = [:]
        for (partition, end) in ends {
            guard let offset = logStarts[partition] ?? committed[partition], offset >= 0 else { continue }
            // Timestamp -3 requests the record with the latest timestamp (KIP-734).
            if offset < end { starts[partition] = offset } else { idle[partition] = .timestamp(-3) }
        }
        let newest = try await self.newestTimes(idle, admin)
        let unread = await UnreadSampler.samples(from: starts, admin.cluster, timeout: self.sampleMax)
        var report = GroupReport(
            group, committed: committed, ends: ends, unread: unread, newest: newest, shares: shares,
            leaderless: Set(leaders.filter { $0.value < 0 }.keys), logStarts: logStarts, now: WallClock.now())
        guard isQueue || group.isNotReady else { return report }
        do {
            report.add(details: try await RouteCall(admin: admin).json("GET", "/group", query: ["id": id]))
        } catch {
            // Only brokers that inspect have this route. Its figures are then unknown.
        }
        return report
    }

    private static func addCommitTimes(to reports: inout [GroupReport], _ admin: Admin) async {
        let unowned = reports.filter { $0.group.kind != .share && $0.rows.contains { $0.owner == nil } }
        let times = await CommitTimeReader.times(of: unowned.map(\.group.id), admin, timeout: self.sampleMax)
        for index in reports.indices {
            guard let found = times[GroupID(reports[index].group.id)] else { continue }
            for (place, row) in reports[index].rows.enumerated() where row.owner == nil {
                reports[index].rows[place].unownedSince = found[row.partition]
            }
        }
    }

    private static func newestTimes(
        _ partitions: [TopicPartition: StartPosition], _ admin: Admin
    ) async throws(ClientError) -> [TopicPartition: Timestamp] {
        guard !partitions.isEmpty else { return [:] }
        do throws(ClientError) {
            return try await admin.listOffsets(partitions).mapValues(\.timestamp)
        } catch {
            // Brokers before 3.0 do not support this request.
            guard error.code == .refused(.unsupportedVersion) || error.code == .refused(.invalidRequest) else {
                throw error
            }
            return [:]
        }
    }
}
