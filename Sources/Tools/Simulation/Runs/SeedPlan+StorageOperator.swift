import Core
import SimulatedStorage

/// What an operator does to the tiered and cloud topics of a simulation. The raw values select seeds, like the names of
/// workloads.
package enum StorageOperator: String, Sendable {
    /// Switches tiering on and off, changes the local retention, and moves replicas.
    case switches
    /// Starts brokers from older copies of their log directories.
    case olderDisks = "older-disks"
    /// Starts the only broker with an older copy of the store, among other faults, switches and older disks.
    case olderStore = "older-store"
    /// The same with any number of brokers.
    case olderSharedStore = "older-shared-store"
    /// Uses a store that fails the brokers' trials for a while.
    case inconsistentStore = "inconsistent-store"

    /// Six seeds of 25 have such an operator.
    static func draw(_ tree: RandomTree) -> StorageOperator? {
        var random = tree.generator
        let kinds: [StorageOperator] = [
            .switches, .switches, .olderDisks, .olderStore, .olderSharedStore, .inconsistentStore,
        ]
        let index = Int.random(in: 0..<25, using: &random)
        return index < kinds.count ? kinds[index] : nil
    }
}

extension SeedPlan {
    /// The topics of the `TieringWorkload`.
    var switchableTopics: [WorkloadTopic] {
        (self.topics + self.compactedTopics.prefix(1)).filter { !$0.isCloud && !$0.allowsUncleanElection }
    }

    /// Adds the operator's part to a plan with an object store.
    mutating func drawStorageOperator(_ tree: RandomTree) {
        guard let kind = self.storageOperator else { return }
        var random = tree.generator
        self.dead = []
        self.writerPause = max(self.writerPause, .milliseconds(30))
        func steps(count: Int, _ fault: (NodeID) -> Fault) -> [FaultStep] {
            (0..<count).compactMap { _ in
                guard let broker = self.shape.brokers.randomElement(using: &random) else { return nil }
                return FaultStep(
                    time: .milliseconds(Int64.random(in: 0...1500, using: &random)), fault: fault(broker.id),
                    lasting: .milliseconds(Int64.random(in: 100...2000, using: &random)))
            }
        }
        let added: [FaultStep]
        switch kind {
        case .switches:
            // A replica with an empty disk skips what is uploaded.
            added = steps(count: 2) { .replaceDisk($0) }
            self.drawSwitches(&random)
        case .olderDisks:
            added = steps(count: 4) { .olderDisk($0) }
        case .inconsistentStore:
            let promise = SimulatedObjectStore.Promise.allCases.randomElement(using: &random) ?? .listed
            added = steps(count: 2) { _ in .inconsistentStore(promise) }
        case .olderStore, .olderSharedStore:
            let diskCount = Int.random(in: 0..<3, using: &random) == 0 ? 2 : 0
            added = steps(count: 1) { _ in .olderStore } + steps(count: diskCount) { .olderDisk($0) }
            if Int.random(in: 0..<3, using: &random) == 0 { self.drawSwitches(&random) }
            // Brokers need seconds to stamp the store, and must live that long.
            self.durationMin = .seconds(6)
            if kind == .olderSharedStore {
                self.writerPause = max(self.writerPause, .milliseconds(60))
            }
            // It would give up what the older store lacks.
            for index in self.topics.indices { self.topics[index].settings["unclean.leader.election.enable"] = nil }
            // The logs must survive to stand in for the store, and no late request may change the copy.
            self.plan.steps.removeAll { !$0.fault.keepsCommittedRecords }
        }
        self.plan.steps = (self.plan.steps + added).sorted { $0.time < $1.time }
    }

    private mutating func drawSwitches(_ random: inout SeededRandom) {
        self.switchPause = .milliseconds(Int64.random(in: 50...500, using: &random))
        self.topics[0].settings = self.topics[0].settings.filter { !$0.key.hasPrefix("local.retention.") }
        guard self.shape.brokers.count > 1, self.balancerPause == nil, self.reassignmentPause == nil else { return }
        self.reassignmentPause = .milliseconds(Int64.random(in: 100...500, using: &random))
        // A replica that is moved away and back gets a second directory if its own is unreadable.
        self.plan.steps.removeAll { if case .tamper = $0.fault { true } else { false } }
    }
}
