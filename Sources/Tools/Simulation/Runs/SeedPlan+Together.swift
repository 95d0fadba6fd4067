import Core
import Metadata

extension SeedPlan {
    /// The name by which the seeds with all features together are selected.
    package static let togetherName = "together"

    /// One seed of 250 has them. It takes as long as fifty others.
    static func isTogether(_ seed: UInt64) -> Bool { seed.isMultiple(of: 250) }

    /// Half of them have a failback and dead letters in place of the mirror and the plain share group, because a simulation
    /// has one standby and one share group. They have no ceilings, which would let the lock of each job expire.
    var isTogetherWithFailback: Bool { self.isTogether && self.seed.isMultiple(of: 500) }

    /// Whether the seed has a feature that one of `count` seeds has, and each that has the features together.
    func has(oneIn count: Int, _ random: inout SeededRandom) -> Bool {
        Int.random(in: 0..<count, using: &random) == 0 || self.isTogether
    }

    /// Gives such a seed the time for all its features, and kills and freezes whatever other faults it has.
    mutating func drawTogether(_ tree: RandomTree) {
        guard self.isTogether else { return }
        var random = tree.generator
        self.events *= 2
        self.appliesFiles = true
        self.addSharedTables()
        if self.isTogetherWithFailback {
            self.isMirrored = false
            self.failsBack = true
            self.hasDeadLetters = true
            self.shape = self.shape.withFailback
        }
        // A consumer whose fetches do not wait would use up the events. The groups and the mirror still read.
        self.readers = 0
        self.nearbyReaders = 0
        // At the lowest rate of other seeds, the balancer would need minutes for the records of so many clients.
        self.shape.properties["apus.balancer.bytes.per.second"] = "500000"
        for second in stride(from: 0, to: self.durationMax.milliseconds / 1000, by: 3) {
            guard let node = self.shape.nodes.randomElement(using: &random)?.id else { continue }
            self.plan.steps.append(
                FaultStep(
                    time: .seconds(second) + .milliseconds(Int64.random(in: 0..<3000, using: &random)),
                    fault: Bool.random(using: &random) ? .kill(node) : .pause(node),
                    lasting: .milliseconds(Int64.random(in: 100...3000, using: &random))))
        }
        self.plan.steps.sort { $0.time < $1.time }
    }

    /// Gives tables to the topics of the other workloads.
    private mutating func addSharedTables() {
        func settings(isKeyed: Bool) -> [String: String] {
            // More frequent commits of so many tables would use up the events.
            TableWorkload.settings(isKeyed: isKeyed).merging([TableConfig.lagKey: "1000"]) { $1 }
        }
        let appended = settings(isKeyed: false)
        self.shape = self.shape.withTables
        self.jobSettings = appended
        self.transactionSettings.merge(appended) { $1 }
        for index in self.topics.indices { self.topics[index].settings.merge(appended) { $1 } }
        if !self.compactedTopics.isEmpty { self.compactedTopics[0].settings.merge(settings(isKeyed: true)) { $1 } }
    }
}
