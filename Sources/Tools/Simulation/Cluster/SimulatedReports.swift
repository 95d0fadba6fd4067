import Broker
import Core
import Inspection
import Metadata
import Networking
import Operations
import Serving
import System
import Wire

/// Asks the brokers for their groups and lags on behalf of one process. It stands in for `ReportKeeper`, whose tasks a
/// simulation does not order.
final class SimulatedReports: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let calls: NodeCalls
    private let metadata: PublishedMetadata
    private let loop: EventLoop
    private var last: ClusterReport?

    init(calls: NodeCalls, metadata: PublishedMetadata, loop: EventLoop) {
        self.calls = calls
        self.metadata = metadata
        self.loop = loop
    }

    func collect(_ completion: @escaping @Sendable (GroupsView, MetadataImage) -> Void) {
        let image = self.metadata.current.image
        let brokers = image.brokerIDs.filter { image.brokers[$0]?.isFenced == false }
        self.ask(.groups, brokers.map { ($0, .empty) }) { (groups: [NodeID: [CoordinatedGroup]]) in
            let asked = image.topic(named: InternalTopic.shares) == nil ? [] : brokers.map { ($0, ByteSlice.empty) }
            self.ask(.queues, asked) { (queues: [NodeID: QueueReport]) in
                self.measure(groups, queues, of: brokers, image, completion)
            }
        }
    }

    private func measure(
        _ groups: [NodeID: [CoordinatedGroup]], _ queues: [NodeID: QueueReport], of brokers: [NodeID],
        _ image: MetadataImage, _ completion: @escaping @Sendable (GroupsView, MetadataImage) -> Void
    ) {
        let commits = brokers.flatMap { groups[$0] ?? [] }.flatMap { $0.commits ?? [] }
        let starts = brokers.flatMap { queues[$0]?.positions ?? [] }.flatMap { $0.entries ?? [] }
        let all = commits.map(\.position) + starts.map(\.start)
        let places = Dictionary(grouping: all) { image.partition($0.partition)?.leader ?? .none }
        let questions = brokers.compactMap { broker in places[broker].map { (broker, $0.payload) } }
        self.ask(.lag, questions) { (logs: [NodeID: UnreadLogs]) in
            var answers = ClusterReport.Answers()
            answers.groups = groups
            answers.queues = queues
            for (leader, answer) in logs {
                for (place, log) in zip(places[leader] ?? [], answer.logs) { answers.logs[place] = log }
            }
            let report = ClusterReport(answers, image: image, time: self.loop.clock.wall, previous: self.last)
            self.last = report
            let coordinators = image.topic(named: InternalTopic.offsets)?.partitions.map(\.leader) ?? []
            let isComplete = coordinators.allSatisfy { groups[$0] != nil }
            completion(GroupsView(report.groups.map(GroupsView.Group.init), isComplete: isComplete), image)
        }
    }

    /// Brokers that fail are missing in the result.
    private func ask<Answer: ReportPart & Sendable>(
        _ kind: NodeCallKind, _ questions: [(NodeID, ByteSlice)],
        completion: @escaping @Sendable ([NodeID: Answer]) -> Void
    ) {
        let collected = CollectedParts<(NodeID, Answer)?>(count: questions.count) { answers in
            self.loop.execute { completion(Dictionary(uniqueKeysWithValues: answers.compactMap(\.self))) }
        }
        for (index, (broker, question)) in questions.enumerated() {
            self.calls.call(kind, question, to: broker, timeout: .seconds(1)) { result in
                guard case .success(let payload) = result else { return collected.add(nil, at: index) }
                do {
                    collected.add((broker, try Answer(payload: payload)), at: index)
                } catch {
                    preconditionFailure("the report of broker \(broker) cannot be read: \(error)")
                }
            }
        }
    }
}
