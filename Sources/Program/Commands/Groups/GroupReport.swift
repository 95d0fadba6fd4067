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
        /// The lag as the partition's leader has measured it, if a broker has told.
        var reported: PartitionLag?
        /// A sample of the first unread records, for what `reported` lacks.
        var unread: UnreadSample?
        /// The size of the leader's log if it has all unread records. It limits an estimate from the sample.
        var logBytes: Int64?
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

        /// The first unread offset; nil if it is unknown or the group has read everything.
        var unreadStart: Offset? {
            guard let position = self.committed ?? self.logStart, position >= 0, position < self.end else { return nil }
            return position
        }

        /// Whether the sample is smaller than the lag. The other records can have any size.
        var isExtrapolated: Bool {
            guard let start = self.unreadStart, let unread = self.unread else { return false }
            return unread.offsetCount < self.end - start
        }

        private func measured(now: Timestamp) -> PartitionLag {
            let position = self.committed ?? self.logStart
            var log = position.flatMap { self.unread?.log(from: $0, to: self.end) } ?? UnreadLog(end: self.end)
            if self.isExtrapolated, let estimate = log.bytes { log.bytes = self.logBytes.map { min($0, estimate) } }
            var lag = PartitionLag(committed: position, log: log, now: now)
            if let share = self.share { lag = lag.ofQueue(unfinished: share.lag) }
            guard let reported = self.reported, lag.records ?? 0 > 0 else { return lag }
            lag.bytes = reported.bytes ?? lag.bytes
            lag.milliseconds = reported.milliseconds ?? lag.milliseconds
            return lag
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
        let showsLag = parsed.has("--json") || !parsed.has("--state") && !parsed.has("--members")
        let (reports, problems) = try ClientSession.administer(parsed) { admin in
            var reports: [GroupReport] = []
            var problems: [String] = []
            for id in try await GroupsCommand.selectedGroups(parsed, admin, ofAllKinds: true) {
                do {
                    if let report = try await self.make(id, showsLag: showsLag, admin) {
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

    private static func make(_ id: String, showsLag: Bool, _ admin: Admin) async throws -> GroupReport? {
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
        var idle: [TopicPartition: StartPosition] = [:]
        for (partition, end) in ends {
            guard let offset = logStarts[partition] ?? committed[partition], offset >= 0 else { continue }
            // Timestamp -3 requests the record with the latest timestamp (KIP-734).
            if offset >= end { idle[partition] = .timestamp(-3) }
        }
        let newest = try await self.newestTimes(idle, admin)
        var report = GroupReport(
            group, committed: committed, ends: ends, unread: [:], newest: newest, shares: shares,
            leaderless: Set(leaders.filter { $0.value < 0 }.keys), logStarts: logStarts, now: WallClock.now())
        let needsSizes = showsLag && report.rows.contains { $0.unreadStart != nil }
        let impatient = Admin(admin.cluster, timeout: min(admin.timeout, self.sampleMax))
        if isQueue || group.isNotReady || needsSizes {
            let call = RouteCall(admin: isQueue || group.isNotReady ? admin : impatient)
            do {
                report.add(details: try await call.json("GET", "/group", query: ["id": id]))
            } catch {
                // Only brokers that inspect have this route. Its figures are then estimated or unknown.
            }
        }
        if needsSizes { await report.addEstimates(leaders: leaders, impatient) }
        return report
    }

    /// Samples the partitions whose lag no broker has measured, and asks their leaders for the sizes of the logs.
    private mutating func addEstimates(leaders: [TopicPartition: NodeID], _ admin: Admin) async {
        var starts: [TopicPartition: Offset] = [:]
        for row in self.rows where row.reported?.bytes == nil || row.reported?.milliseconds == nil {
            starts[row.partition] = row.unreadStart
        }
        guard !starts.isEmpty else { return }
        let samples = await UnreadSampler.samples(from: starts, admin.cluster, timeout: Self.sampleMax)
        for index in self.rows.indices { self.rows[index].unread = samples[self.rows[index].partition] }
        let extrapolated = self.rows.filter(\.isExtrapolated).map(\.partition)
        guard !extrapolated.isEmpty else { return }
        let wanted = Dictionary(grouping: extrapolated) { leaders[$0] ?? NodeID.none }
        let outcomes = await admin.onEach(of: Array(wanted.keys)) { leader async throws(ClientError) in
            try await admin.describeLogDirectories(of: leader, partitions: wanted[leader])
        }
        var sizes: [TopicPartition: Int64] = [:]
        for directory in outcomes.flatMap({ $0.value?.directories ?? [] }) {
            for replica in directory.replicas where !replica.isFuture { sizes[replica.name] = replica.size }
        }
        do throws(ClientError) {
            // Timestamp -4 requests the first offset on the leader's disk (KIP-405). Earlier records are in the store.
            for (partition, local) in try await admin.listOffsets(sizes.mapValues { _ in StartPosition.timestamp(-4) })
            {
                if let start = starts[partition], start < local.offset { sizes[partition] = nil }
            }
        } catch {
            // Brokers without tiered storage do not support this request.
            guard error.code == .refused(.unsupportedVersion) || error.code == .refused(.invalidRequest) else { return }
        }
        for (index, row) in self.rows.enumerated() {
            // A size below that of the sample is not the size of the whole log.
            guard let size = sizes[row.partition], size >= row.unread?.bytes ?? 0 else { continue }
            self.rows[index].logBytes = size
        }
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
