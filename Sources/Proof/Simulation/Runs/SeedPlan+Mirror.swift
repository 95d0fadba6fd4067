import ApusCore

extension SeedPlan {
    /// One seed of twelve is mirrored by a second cluster, and half of those have a registry. All nodes of the source come back.
    mutating func drawMirror(_ tree: RandomTree) {
        var random = tree.generator
        let isPlain =
            !self.shape.inspects && !self.rolls && self.shape.voterPlan == nil && self.obstaclePause == nil
            && self.storageOperator == nil
        guard self.has(oneIn: 12, &random), isPlain || self.isTogether else { return }
        self.takeTime()
        self.isMirrored = true
        self.dead = []
        if Bool.random(using: &random) { self.addRegistry() }
        // Two clusters share the events, and topics follow only every few seconds.
        self.events *= 5
        self.durationMin = .seconds(20)
    }
}
