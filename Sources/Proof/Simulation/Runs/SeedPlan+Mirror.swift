import ApusCore

extension SeedPlan {
    /// One seed of twelve is mirrored by a second cluster. All nodes of the source come back, and it hides no topic.
    mutating func drawMirror(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<12, using: &random) == 0, !self.shape.inspects, !self.rolls,
            self.shape.voterPlan == nil, self.obstaclePause == nil, self.storageOperator == nil
        else { return }
        self.takeTime()
        self.isMirrored = true
        (self.dead, self.accessPause) = ([], nil)
        // Two clusters share the events, and topics follow only every few seconds.
        self.events *= 5
    }
}
