import Administration
import Client
import Core
import Inspection
import Metadata
import Operations

/// In a cluster `withTenants`, an account adds rules and silences until it is refused, each as another sub-account. All its
/// rules fire, and its receiver accepts nothing. Then an operator and a neighbour add a rule on one of the same groups, and a
/// silence.
///
/// They must not be refused, and the workload is quiet when their receivers have heard of their rules. It calls the inspector
/// as the routes of the API do, because these run in tasks, which a simulation does not order.
package final class TenantAlertWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    /// The stages follow in this order, also after `windDown`.
    private enum Stage: String {
        case preparing = "the inspector has no receivers"
        case hoardingRules = "the greedy account still adds rules"
        case hoardingSilences = "the greedy account still adds silences"
        case flooding = "the rules of the greedy account do not fire"
        case addingOthers = "the operator and the neighbour cannot add their rules and silences"
        case listening = "not all rules fire"
    }

    /// Calls that were sent together.
    private struct Round {
        let began: Instant
        var unanswered: Int
    }

    package let name = "tenant-alerts"
    private let context: WorkloadContext
    private let requests: RandomRequests
    private let groupCount: Int
    private var stage = Stage.preparing
    private var round: Round?
    private var hoarded = 0
    /// The receivers that were sent a firing finding.
    private var notified: Set<String> = []

    /// The other workloads administer the cluster without a login.
    private static let operatorName = "ANONYMOUS"
    private static let others = [operatorName, "neighbour"]
    /// Each has a receiver of its name.
    private static let accounts = others + ["greedy"]
    private static let callsPerRound = 70
    /// A round is given up after this time, because a killed broker never answers.
    private static let patience = Interval.seconds(3)

    /// - Parameter groupCount: the groups for which each rule of the greedy account fires.
    package init(_ context: WorkloadContext, groupCount: Int) {
        self.context = context
        self.groupCount = groupCount
        self.requests = RandomRequests(context, of: "operator", purpose: self.name, pause: .milliseconds(100))
    }

    package func begin() {
        self.context.cluster.environment.receive = { [weak self] notification in
            if notification.findings.contains(where: { $0.resolvedAt == nil }) {
                self?.notified.insert(notification.receiver)
            }
            return Self.others.contains(notification.receiver) ? .delivered : .failed(reason: "the receiver is down")
        }
        self.requests.begin { [weak self] in self?.prepare($0) }
        self.proceedLater()
    }

    package func windDown() {}

    package var isQuiet: Bool { self.stage == .listening && self.notified.isSuperset(of: Self.others) }

    package var unfinished: String { "\(self.stage.rawValue); the notified receivers are \(self.notified.sorted())" }

    /// The ACL comes first, so an inspector that has the receivers knows who is an operator.
    private func prepare(_ admin: AdminClient) {
        guard self.stage == .preparing else { return self.requests.windDown() }
        guard !self.context.watch.memory.metadata.accessControl.entries.isEmpty else {
            return admin.makeOperator("User:\(Self.operatorName)", self.requests.start("naming the operator"))
        }
        let urls = Self.accounts.map { SettingChange(.set, "apus.alert.receiver.\($0).url", "http://receiver.invalid") }
        admin.change(urls, of: .allBrokers, self.requests.start("adding the tenants' receivers"))
    }

    private func proceedLater() {
        self.context.world.schedule(after: .milliseconds(100), .client, label: "the tenants go on") { [weak self] in
            guard let self, self.stage != .listening else { return }
            self.proceedLater()
            if let round = self.round, self.context.world.now - round.began < Self.patience { return }
            let services = self.context.cluster.serving.compactMap(\.inspection)
            if let inspector = services.first(where: \.isInspector) { self.proceed(inspector) }
        }
    }

    private func proceed(_ inspector: InspectorService) {
        let numbers = self.hoarded..<self.hoarded + Self.callsPerRound
        switch self.stage {
        case .preparing:
            if inspector.destinations.count == Self.accounts.count { self.stage = .hoardingRules }
        case .hoardingRules:
            self.send(numbers.map { Self.addRule(of: "greedy.\($0)", on: "shared-") }, to: inspector)
        case .hoardingSilences:
            let calls = numbers.map { Self.addSilence(of: "greedy.\($0)", subject: nil, at: inspector.now) }
            self.send(calls, to: inspector)
        case .flooding:
            if self.notified.contains("greedy") { self.stage = .addingOthers }
        case .addingOthers:
            let calls = Self.others.flatMap {
                [
                    Self.addRule(of: $0, on: "shared-0"),
                    Self.addSilence(of: $0, subject: "group other", at: inspector.now),
                ]
            }
            self.send(calls, to: inspector)
        case .listening: break
        }
    }

    /// Unless all calls succeed or one is refused, the next round repeats them.
    private func send(_ calls: [InspectorCall], to inspector: InspectorService) {
        let began = self.context.world.now
        self.round = Round(began: began, unanswered: calls.count)
        for call in calls {
            inspector.call(call, patience: .zero) { [weak self] result in
                guard let self, self.round?.began == began else { return }
                if case .failure(let error) = result {
                    self.round = nil
                    return error.code == .unavailable ? () : self.refused(error)
                }
                self.round?.unanswered -= 1
                guard self.round?.unanswered == 0 else { return }
                self.round = nil
                if self.stage == .addingOthers { self.stage = .listening } else { self.hoarded += calls.count }
            }
        }
    }

    private func refused(_ error: InspectorError) {
        self.context.world.note(.client, "a tenant is refused: \(error.message)")
        self.hoarded = 0
        switch self.stage {
        case .hoardingRules: self.stage = .hoardingSilences
        case .hoardingSilences:
            self.stage = .flooding
            let position = GroupsView.Position(
                partition: TopicPartition(topic: "shared", partition: 0), committed: 0,
                unread: GroupsView.Unread(records: 1))
            let groups = (0..<self.groupCount).map { GroupsView.Group(id: "shared-\($0)", positions: [position]) }
            self.context.cluster.environment.groups = GroupsView(groups, isComplete: true)
        case .preparing, .flooding, .addingOthers, .listening:
            self.context.watch.report(
                Violation(.keptShares, "the operator or the neighbour is refused: \(error.message)"))
        }
    }

    private static func owner(_ user: String) -> AlertRule.Owner {
        AlertRule.Owner(principal: "User:\(user)", host: [10, 0, 0, 1])
    }

    /// A rule has the name of its user, and notifies the receiver of the account.
    private static func addRule(of user: String, on prefix: String) -> InspectorCall {
        var rule = AlertRule(name: user, owner: Self.owner(user), group: prefix, measure: .records, threshold: 0)
        rule.isPrefix = true
        rule.severity = .critical
        rule.receivers = Self.accounts.filter(user.hasPrefix)
        return .addRule(rule, isOperator: user == Self.operatorName)
    }

    private static func addSilence(of user: String, subject: String?, at now: Timestamp) -> InspectorCall {
        let silence = Silence(
            id: user, owner: Self.owner(user), check: AlertRule.check, rule: user, subject: subject,
            endsAt: now + Silence.durationMax.milliseconds)
        return .addSilence(silence, isOperator: user == Self.operatorName)
    }
}
