import Core

/// Decides which new findings of groups can be stored. Any account can cause many of them, so the rules of operators, the rules of
/// other accounts and the cluster's own check of groups each have their own room. All other findings are always stored.
struct FindingRoom {
    private enum Source {
        case cluster, groupCheck, operators
        case account(Account)
    }

    /// For findings about the groups of all accounts.
    private struct Room {
        let limit: Int
        var count = 0
        var countByOwners: [Set<Account>: Int] = [:]

        /// The groups of each owner can have so many findings also when others have used up the limit.
        private static let assuredCount = 100

        /// Counts a finding, and returns whether it has room.
        mutating func add(for owners: Set<Account>) -> Bool {
            self.count += 1
            self.countByOwners[owners, default: 0] += 1
            return self.count <= self.limit || self.countByOwners[owners, default: 0] <= Self.assuredCount
        }
    }

    /// By the name of the rule.
    private let sources: [String: Source]
    private let owners: (_ group: String) -> Set<Account>
    /// Warnings about an account's groups must not take the room of a failed connector.
    private var groupChecks: [Severity: Room] = [:]
    private var operators = Room(limit: Self.ruleFindingsMax)
    private var accounts = SharedBudget(limit: Self.ruleFindingsMax)

    /// The state of the inspector is in memory, and goes to other brokers in one response.
    static let ruleFindingsMax = 10_000
    /// The open findings of the checks of groups and connectors, for each severity. Further ones wait for room.
    private static let groupCheckMax = 1000

    init(
        open: some Sequence<Finding>, rules: [String: AlertRule], operators: Set<AlertRule.Owner>,
        owners: @escaping (_ group: String) -> Set<Account>
    ) {
        self.owners = owners
        self.sources = rules.mapValues { operators.contains($0.owner) ? .operators : .account($0.owner.account) }
        for finding in open {
            switch self.source(of: finding) {
            case nil, .cluster, .groupCheck, .operators: _ = self.admit(finding)
            case .account(let account): self.accounts.add(1, for: account)
            }
        }
    }

    mutating func admit(_ finding: Finding) -> Bool {
        switch self.source(of: finding) {
        case nil: return false
        case .cluster: return true
        case .groupCheck:
            let owners = self.owners(finding.observation.group ?? "")
            return self.groupChecks[finding.severity, default: Room(limit: Self.groupCheckMax)].add(for: owners)
        case .operators: return self.operators.add(for: self.owners(finding.observation.group ?? ""))
        case .account(let account): return self.accounts.take(1, for: account)
        }
    }

    /// Nil if its rule was removed.
    private func source(of finding: Finding) -> Source? {
        if let rule = finding.observation.rule { return self.sources[rule] }
        return finding.observation.group == nil ? .cluster : .groupCheck
    }
}
