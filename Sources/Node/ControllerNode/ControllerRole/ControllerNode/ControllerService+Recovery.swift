import Controller
import Core
import Messages
import Metadata
import Serving
import System
import Wire

/// Passes the calls of an unclean recovery to the controller.
extension ControllerService {
    /// How often a request that waits for the answers of replicas is looked at.
    private static let answerInterval = Interval.milliseconds(100)

    /// Calls `proceed` when an ElectLeaders request need not wait for replicas any more; at once for most requests.
    func whenAnswered(_ request: ElectLeadersRequest, proceed: @escaping () -> Void) {
        let partitions = self.runtime.read { $0.uncleanTargets(of: request) } ?? []
        self.whenAnswered(partitions, arrival: self.loop.now, proceed: proceed)
    }

    private func whenAnswered(_ partitions: [TopicPartition], arrival: Instant, proceed: @escaping () -> Void) {
        var isWaiting = false
        self.runtime.update { isWaiting = $0.awaitsAnswers(for: partitions, arrival: arrival, now: self.loop.now) }
        guard isWaiting else { return proceed() }
        _ = self.loop.schedule(after: Self.answerInterval) { [weak self] in
            self?.whenAnswered(partitions, arrival: arrival, proceed: proceed)
        }
    }

    /// Logs the notices of the unclean elections below `endOffset`, and counts the dropped reports.
    func logLossNotices(upTo endOffset: Offset) {
        guard self.runtime.read({ $0.hasLossNotices }) == true else { return }
        var notices: [LossNotice] = []
        self.runtime.update { notices = $0.takeLossNotices(upTo: endOffset) }
        for notice in notices {
            switch notice {
            case .automaticElection(let report):
                self.log.warn("elected a leader uncleanly", Self.fields(of: report))
            case .droppedReport(let report):
                self.droppedReports.increment()
                self.log.warn(
                    "the metadata has no room for the loss report of an unclean election", Self.fields(of: report))
            }
        }
    }

    private static func fields(of report: LossReport) -> LogFields {
        let endOffset: Offset = report.endOffset ?? Offset(-1)
        return [
            "partition": LogValue(report.name), "leader": LogValue(report.leader), "end": LogValue(endOffset),
            "loss": LogValue(report.verdict.rawValue), "trigger": LogValue(report.trigger.rawValue),
        ]
    }

    func receive(_ statements: BrokerStatements, reply: @escaping NodeCalls.Reply) {
        self.run(apiVersion: 0) { controller, context in
            controller.receive(statements, context: context)
        } reply: { error in
            reply(error == .noError ? .success(.empty) : .failure(.refused(error)))
        } refuse: {
            reply(.failure(.refused($0)))
        }
    }

    func recover(_ request: RecoveryRequest, reply: @escaping NodeCalls.Reply) {
        self.whenAnswered(request.partitions, arrival: self.loop.now) {
            self.run(apiVersion: 0) { controller, context in
                controller.recover(request, context: context)
            } reply: { outcomes in
                for report in outcomes.compactMap(\.report) where !request.isDryRun {
                    self.log.warn(
                        "elected a leader uncleanly on request",
                        [
                            "partition": LogValue(report.name), "leader": LogValue(report.leader),
                            "principal": LogValue(request.principal), "loss": LogValue(report.verdict.rawValue),
                        ])
                }
                reply(.success(outcomes.payload))
            } refuse: {
                reply(.failure(.refused($0)))
            }
        }
    }
}
