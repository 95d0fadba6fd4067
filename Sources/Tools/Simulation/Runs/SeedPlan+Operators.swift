import Core

extension SeedPlan {
    /// Half of the clusters that can spare a broker have a balancer with short waiting times, unless an operator moves
    /// replicas.
    mutating func drawBalancer(_ tree: RandomTree) {
        var random = tree.generator
        guard self.shape.brokers.count > 3, self.reassignmentPause == nil,
            Bool.random(using: &random) || self.isTogether
        else { return }
        self.balancerPause = .milliseconds(Int64.random(in: 100...2000, using: &random))
        let settings = [
            ("mode", BalancingWorkload.modes), ("bytes.per.second", ["20000", "52428800"]),
            ("interval.ms", ["200", "2000"]), ("stable.ms", ["0", "500"]), ("dead.ms", ["300", "3000"]),
            ("rest.ms", ["0", "1000"]),
        ]
        for (key, values) in settings {
            self.shape.properties["apus.balancer.\(key)"] = values.randomElement(using: &random)
        }
    }
}

extension SeedPlan {
    /// One seed in four moves replicas between log directories, half of them with a throttle.
    mutating func drawDirectoryMoves(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<4, using: &random) == 0 else { return }
        self.directoryMovePause = .milliseconds(Int64.random(in: 10...300, using: &random))
        for index in self.shape.nodes.indices where self.shape.nodes[index].isBroker {
            self.shape.nodes[index].logDirectoryCount = Int.random(in: 2...3, using: &random)
        }
        if Bool.random(using: &random) {
            self.shape.properties["replica.alter.log.dirs.io.max.bytes.per.second"] =
                "\(Int.random(in: 20...200, using: &random) * 1000)"
        }
        // A replica whose move was just cancelled gets a second directory if its own is unreadable at the next start, and
        // only an operator can choose between them.
        self.plan.steps.removeAll { if case .tamper(_, .unreadableDirectory) = $0.fault { true } else { false } }
    }
}

extension SeedPlan {
    /// One seed in four with several controllers changes its voters.
    mutating func drawVoters(_ tree: RandomTree) {
        var random = tree.generator
        let controllers = self.shape.controllers.map(\.id)
        guard !self.isTogether, controllers.count > 1, Int.random(in: 0..<4, using: &random) == 0 else { return }
        let initial = controllers.shuffled(using: &random).prefix(Int.random(in: 1...controllers.count, using: &random))
        self.shape.voterPlan = VoterPlan(
            initialVoters: Int.random(in: 0..<4, using: &random) == 0 ? nil : initial.sorted(),
            pause: .milliseconds([10, 50, 300][Int.random(in: 0..<3, using: &random)]))
        if Int.random(in: 0..<3, using: &random) == 0 {
            self.shape.properties["controller.quorum.auto.join.enable"] = "true"
        }
        // Any controller may be needed for a majority in the end.
        self.dead.subtract(controllers)
        // Fast producers would use up the events.
        (self.writers, self.writerPause) = (1, .milliseconds(100))
    }
}
