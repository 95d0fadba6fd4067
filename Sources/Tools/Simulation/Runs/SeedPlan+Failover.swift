import Core

extension SeedPlan {
    /// Some seeds have thresholds at which verdicts are often wrong, and some have none. One of three has grey faults.
    mutating func drawFailover(_ tree: RandomTree) {
        var random = tree.generator
        let silence = ["0", "50", "200", nil, nil, nil, nil, nil][Int.random(in: 0..<8, using: &random)]
        // Inspections take minutes, in which short beats would leave few events for anything else.
        if silence == "0" || !self.inspects { self.shape.properties[ClusterShape.silenceKey] = silence }
        guard Int.random(in: 0..<3, using: &random) == 0 else { return }
        let pause = Int64(1000) << Int64.random(in: 0...3, using: &random)
        var time = Int64.random(in: 0...pause, using: &random)
        while time < self.durationMax.milliseconds {
            let node = self.shape.brokers[Int.random(in: self.shape.brokers.indices, using: &random)].id
            let faults: [Fault] = [.hangFlushes(node), .hangWrites(node), .cutFromPeers(node), .pause(node), .pauseAll]
            self.plan.steps.append(
                FaultStep(
                    time: .milliseconds(time), fault: faults[Int.random(in: faults.indices, using: &random)],
                    lasting: .milliseconds(Int64.random(in: 100...5000, using: &random))))
            time += Int64.random(in: 1...(2 * pause), using: &random)
        }
        self.plan.steps.sort { $0.time < $1.time }
    }
}
