import Core

extension SeedPlan {
    /// One in three of the clusters that can spare a controller, and that no other operator disturbs, is restarted node by
    /// node in place of its faults. Two thirds of them have a dynamic quorum.
    mutating func drawRolling(_ tree: RandomTree) {
        var random = tree.generator
        let controllers = self.shape.controllers.map(\.id)
        guard Int.random(in: 0..<3, using: &random) == 0, controllers.count >= 3, !self.inspects,
            self.shape.properties[ClusterShape.storeKey] == nil, self.directoryMovePause == nil,
            self.balancerPause == nil, self.reassignmentPause == nil, self.obstaclePause == nil
        else { return }
        self.rolls = true
        self.plan.steps = []
        self.dead = []
        self.takeTime()
        self.shape.voterPlan = nil
        self.shape.properties["controller.quorum.auto.join.enable"] = nil
        guard Int.random(in: 0..<3, using: &random) > 0 else { return }
        self.shape.voterPlan = VoterPlan(
            initialVoters: Array(controllers.prefix(Int.random(in: 1...controllers.count, using: &random))),
            pause: .milliseconds(Int64.random(in: 20...500, using: &random)))
        if Bool.random(using: &random) { self.shape.properties["controller.quorum.auto.join.enable"] = "true" }
    }
}
