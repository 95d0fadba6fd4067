import Core

/// What is removed from the scenario of a seed, to shrink a failure or to replay a shrunk one.
package struct Narrowing: Hashable, Sendable {
    /// The number of events before all faults end; nil for the number in the scenario.
    package var events: UInt64?
    /// The indexes of the remaining fault steps in ascending order; nil for all.
    package var steps: [Int]?
    package var writersMax: Int?
    package var readersMax: Int?
    package var withoutAdmin = false
    package var withoutRestarts = false
    package var withoutDead = false
    package var withoutRetention = false
    package var withoutQuotas = false
    package var withoutGroups = false
    package var withoutTransactions = false
    package var withoutCompaction = false

    package init() {}

    /// The remaining scenario.
    package func applied(to scenario: SeedPlan) -> SeedPlan {
        var scenario = scenario
        if let events = self.events { (scenario.events, scenario.durationMin) = (events, .zero) }
        if let steps = self.steps {
            let plan = scenario.plan.steps
            scenario.plan.steps = steps.filter { plan.indices.contains($0) }.map { plan[$0] }
        }
        if let writers = self.writersMax { scenario.writers = min(scenario.writers, writers) }
        if let readers = self.readersMax {
            scenario.readers = min(scenario.readers, readers)
            scenario.nearbyReaders = min(scenario.nearbyReaders, readers)
        }
        if self.withoutAdmin {
            (scenario.adminPause, scenario.zonePause, scenario.reassignmentPause) = (nil, nil, nil)
            (scenario.accessPause, scenario.balancerPause) = (nil, nil)
            scenario.directoryMovePause = nil
            scenario.obstaclePause = nil
            scenario.appliesFiles = false
        }
        if self.withoutRestarts { scenario.writerRestartPause = nil }
        if self.withoutDead { scenario.dead = [] }
        if self.withoutRetention { scenario.expiringTopic = nil }
        if self.withoutQuotas { scenario.hasQuotas = false }
        if self.withoutGroups { (scenario.groupMembers, scenario.shareMembers) = ([], 0) }
        if self.withoutTransactions { scenario.transactionalClients = 0 }
        if self.withoutCompaction { scenario.compactedTopics = [] }
        return scenario
    }

    /// The command-line arguments for this narrowing.
    package var arguments: [String] {
        var words: [String] = []
        if let events = self.events { words += ["--events", "\(events)"] }
        if let steps = self.steps {
            words += ["--faults", steps.isEmpty ? "none" : steps.map(String.init).joined(separator: ",")]
        }
        if let writers = self.writersMax { words += ["--writers", "\(writers)"] }
        if let readers = self.readersMax { words += ["--readers", "\(readers)"] }
        if self.withoutAdmin { words.append("--no-administrator") }
        if self.withoutRestarts { words.append("--no-restarts") }
        if self.withoutDead { words.append("--no-dead") }
        if self.withoutRetention { words.append("--no-retention") }
        if self.withoutQuotas { words.append("--no-quotas") }
        if self.withoutGroups { words.append("--no-groups") }
        if self.withoutTransactions { words.append("--no-transactions") }
        if self.withoutCompaction { words.append("--no-compaction") }
        return words
    }
}
