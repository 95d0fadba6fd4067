package import API
package import Broker
import Core
import Metadata
import Serving

/// Unclean elections with a choice of the leader, and the reports of what they have lost.
package struct RecoveryRoutes: Sendable {
    private let recoveries: RecoveryCaller
    private let reports: ReportKeeper

    /// A report with the groups that have read beyond its leader's log.
    private struct ShownReport: Sendable {
        var report: LossReport
        /// The brokers that can still complete it.
        var awaited: [NodeID]
        var groups: [Commit]
        var areGroupsComplete: Bool
    }

    private struct Commit: Sendable {
        var group: String
        var offset: Offset
        var time: Timestamp
    }

    /// The commits that a caller may see, by partition.
    private struct Commits: Sendable {
        var byPartition: [TopicPartition: [Commit]] = [:]
        var isComplete = true

        func shown(_ report: LossReport, in image: MetadataImage) -> ShownReport {
            // The commits may be those of a new topic with the same name.
            let isSameTopic = image.topicIDs[report.topic] == report.partition.topicID
            let overrun = self.byPartition[report.name, default: []].filter {
                isSameTopic && report.isOverrun(byCommit: $0.offset, at: $0.time)
            }
            let awaited = image.brokers(awaitedBy: report)
            return ShownReport(
                report: report, awaited: awaited, groups: Array(overrun.prefix(RecoveryRoutes.groupsMax)),
                areGroupsComplete: self.isComplete && overrun.count <= RecoveryRoutes.groupsMax)
        }
    }

    private typealias Result = (outcome: RecoveryOutcome, report: ShownReport?)

    /// Keeps a list of reports small.
    private static let groupsMax = 100

    package init(recoveries: RecoveryCaller, reports: ReportKeeper) {
        self.recoveries = recoveries
        self.reports = reports
    }

    package var all: [Route] { [self.list, self.recover] }

    private var list: Route {
        V1.route(
            .get, "/losses", id: "listLosses", tag: "Moves",
            "List what unclean elections have lost, the newest first."
        ) { r in
            let topic = r.query("topic", optional: .topic, "Only the reports of this topic.")
            return r.returns(Self.report.data("LossReportList")) { call in
                try call.require(.describe, on: .cluster)
                let image = call.node.image
                let found = image.lossReports.all.filter {
                    (call[topic] ?? $0.topic) == $0.topic && call.mayDescribe($0.topic)
                }
                let commits = await self.commits(in: found, call)
                return found.map { commits.shown($0, in: image) }
            }
        }
    }

    private var recover: Route {
        V1.route(
            .post, "/recoveries", id: "recoverPartitions", tag: "Moves",
            "Elect leaders for partitions without one, although acknowledged records may be lost."
        ) { r in
            let partitions = r.field("partitions", Inputs.partition.list(1...RecoveryRequest.partitionsMax))
            let leader = r.field(
                "leader", optional: .node, "The default is the replica with the highest epoch and the longest log.")
            let isDryRun = r.field("dry_run", .bool, default: false, "Only report what the elections would lose.")
            r.authorize { call in try call.require(.alter, on: .cluster) }
            return r.returns(Self.result.data("RecoveryList")) { call in
                let request = RecoveryRequest(
                    partitions: Set(call[partitions]).sorted(), leader: call[leader], isDryRun: call[isDryRun],
                    principal: call.caller.principal.description)
                let outcomes = try await self.outcomes(of: request)
                let commits = await self.commits(in: outcomes.compactMap(\.report), call)
                return outcomes.map { outcome in
                    let report = outcome.report.flatMap { call.mayDescribe($0.topic) ? $0 : nil }
                    return (outcome, report.map { commits.shown($0, in: call.node.image) })
                }
            }
        }
    }

    private func outcomes(of request: RecoveryRequest) async throws(APIError) -> [RecoveryOutcome] {
        do throws(NodeCallError) {
            return try await self.recoveries.recover(request)
        } catch .unsupported {
            throw .conflict(
                "the active controller is one of Kafka or of an earlier release; upgrade it, or ask for an unclean "
                    + "election without a leader and without a dry run")
        } catch {
            throw .unavailable("the active controller does not answer (\(error)); check the quorum and try again")
        }
    }

    private func commits(in found: [LossReport], _ call: Call) async -> Commits {
        var commits = Commits()
        guard !found.isEmpty else { return commits }
        let names = Set(found.map(\.name))
        let figures = await self.reports.figures()
        let coordinators = Set((call.node.image.topic(named: InternalTopic.offsets)?.partitions ?? []).map(\.leader))
        commits.isComplete =
            !coordinators.contains(.none) && coordinators.isDisjoint(with: figures.report.missingBrokers)
        // A leader moves a share group back by itself if its state is beyond the end of the log.
        for group in figures.groups where !group.isQueue && call.allows(.describe, on: .group, group.id) {
            if !group.hasAllPositions { commits.isComplete = false }
            for position in group.positions where names.contains(position.partition) {
                commits.byPartition[position.partition, default: []].append(
                    Commit(group: group.id, offset: position.committed, time: position.committedAt))
            }
        }
        return commits
    }

    // MARK: - JSON

    private static let epoch = Output<Int32>.int32.from { (epoch: LeaderEpoch) in epoch.rawValue }

    private static let span = Output<LossReport.Span>.object("OffsetSpan") { o in
        o.field("first_offset", .offset.orNull, "Null if it is unknown.") { $0.firstOffset }
        o.field("end_offset", .offset.orNull, "The offset after the last one; null if it is unknown.") { $0.endOffset }
    }

    private static let replica = Output<LossReport.Replica>.object("LossReplica") { o in
        o.field("broker", .node) { $0.id }
        o.field("answered", .bool, "Whether it stated its log before the election.") { $0.answer != nil }
        o.field("returned", .bool, "Whether it has completed the report since.") { $0.hasReturned }
        o.field("last_epoch", Self.epoch.orNull, "Of its last record; -1 for an empty log.") {
            $0.tail?.lastEpoch ?? $0.answer?.lastEpoch
        }
        o.field("end_offset", .offset.orNull) { $0.tail?.endOffset ?? $0.answer?.endOffset }
        o.field("high_watermark", .offset.orNull) { $0.answer?.highWatermark ?? $0.tail?.highWatermark }
        o.field("set_aside", Self.span.orNull, "The records that it keeps in the directory of the partition.") {
            $0.tail.map { LossReport.Span(firstOffset: $0.firstOffset, endOffset: $0.endOffset) }
        }
    }

    private static let commit = Output<Commit>.object("LossGroup") { o in
        o.field("group", .string) { $0.group }
        o.field("offset", .offset) { $0.offset }
    }

    private static let report = Output<ShownReport>.object("LossReport") { o in
        o.include(V1.partition) { $0.report.name }
        o.field("time", .time) { $0.report.time }
        o.field("trigger", Output<LossReport.Trigger>.cases()) { $0.report.trigger }
        o.field("leader", .node) { $0.report.leader }
        o.field("leader_epoch", Self.epoch) { $0.report.leaderEpoch }
        o.field("end_offset", .offset.orNull, "Of the leader's log at the election.") { $0.report.endOffset }
        o.field("loss", Output<LossReport.Verdict>.cases()) { $0.report.verdict }
        o.field("certainly_lost", Self.span.orNull, "Offsets below a high watermark that the leader lacks.") {
            $0.report.certain.map { LossReport.Span(firstOffset: $0.lowerBound, endOffset: $0.upperBound) }
        }
        o.field("possibly_lost", Self.span.orNull) { $0.report.possible }
        o.field("first_record_at", .time.orNull, "Of the records that were set aside.") { $0.report.times?.lowerBound }
        o.field("last_record_at", .time.orNull) { $0.report.times?.upperBound }
        o.field("replicas", Self.replica.list) { $0.report.replicas }
        o.field("waiting_for", .node.list, "The replicas that complete the report when they are in sync again.") {
            $0.awaited
        }
        o.field("cut_producers", .int64.list, "Ids of producers whose transactions were cut; at most 10 of a replica.")
        {
            $0.report.cutProducers.map(\.rawValue)
        }
        o.field("groups", Self.commit.list, "Groups whose last commit is before the election and beyond the new end.") {
            $0.groups
        }
        o.field("groups_complete", .bool, "False if a coordinator did not answer, or there are more than 100.") {
            $0.areGroupsComplete
        }
    }

    private static let result = Output<Result>.object("Recovery") { o in
        o.include(V1.partition) { $0.outcome.partition }
        o.field("elected", .bool, "In a dry run, whether it would be.") { $0.outcome.error == .noError }
        o.field("leader", .node.orNull) { $0.outcome.leader == .none ? nil : $0.outcome.leader }
        o.field("error", .string.orNull, "Why this partition has failed.") { $0.outcome.message }
        o.field("error_code", .int32.orNull, "Kafka's number of that error.") {
            $0.outcome.message == nil ? nil : Int32($0.outcome.error.rawValue)
        }
        o.field("report", Self.report.orNull, "Null unless the election is unclean.") { $0.report }
    }
}
