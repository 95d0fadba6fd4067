import ApusCore
import Inspection

/// Decides which new findings of groups can be stored. Any account can cause many of them, so the rules of operators, the rules of
/// other accounts and the cluster's own check of groups each have their own room. All other findings are always stored.
struct FindingRoom {
    private enum Source {
        case cluster, groupCheck, operators
        case account(Account)
    }

    /// By the name of the rule.
    private let sources: [String: Source]
    private var groupCheckCount = 0
    private var operatorsCount = 0
    private var accounts = SharedBudget(limit: Self.ruleFindingsMax)

    /// The state of the inspector is in memory, and goes to other brokers in one response.
    static let ruleFindingsMax = 10_000
    /// The most groups that the cluster's own check observes in one inspection.
    static let restlessGroupsMax = 1000
    /// The findings of earlier inspections are still recovering.
    private static let groupCheckMax = (1 + FindingTracker.cleanInspections) * Self.restlessGroupsMax

    init(open: some Sequence<Finding>, rules: [String: AlertRule], operators: Set<AlertRule.Owner>) {
        self.sources = rules.mapValues { operators.contains($0.owner) ? .operators : .account($0.owner.account) }
        for finding in open {
            switch self.source(of: finding) {
            case nil, .cluster: break
            case .groupCheck: self.groupCheckCount += 1
            case .operators: self.operatorsCount += 1
            case .account(let account): self.accounts.add(1, for: account)
            }
        }
    }

    mutating func admit(_ finding: Finding) -> Bool {
        switch self.source(of: finding) {
        case nil: return false
        case .cluster: return true
        case .groupCheck:
            self.groupCheckCount += 1
            return self.groupCheckCount <= Self.groupCheckMax
        case .operators:
            self.operatorsCount += 1
            return self.operatorsCount <= Self.ruleFindingsMax
        case .account(let account): return self.accounts.take(1, for: account)
        }
    }

    /// Nil if its rule was removed.
    private func source(of finding: Finding) -> Source? {
        if let rule = finding.observation.rule { return self.sources[rule] }
        return finding.observation.group == nil ? .cluster : .groupCheck
    }
}
