package import Core

extension FaultSchedule {
    /// Adds brokers that return with empty disks while others fail, as after repairs. Only one seed of four has them.
    /// They are drawn from their own branch, so that other seeds do not change.
    ///
    /// A broker that has lost records must not become leader. This is only tested if the other replicas are down: one
    /// fails before the broker leaves, and another one at about the time of its return.
    package mutating func addRepairs(_ tree: RandomTree, shape: inout ClusterShape, duration: Interval) {
        var random = tree.generator
        guard Int.random(in: 0..<4, using: &random) == 0, shape.brokers.count > 1 else { return }
        for index in shape.nodes.indices where shape.nodes[index].isBroker {
            shape.nodes[index].logDirectoryCount = Int.random(in: 1...3, using: &random)
        }
        let pause = Int64(500) << Int64.random(in: 0...3, using: &random)
        var time = Int64.random(in: 0...pause, using: &random)
        while time < duration.milliseconds {
            let brokers = shape.brokers.map(\.id).shuffled(using: &random)
            let lasting = Int64.random(in: 200...1500, using: &random)
            let begin = time + Int64.random(in: 0...600, using: &random)
            let fault: Fault = Bool.random(using: &random) ? .exchangeDisk(brokers[0]) : .reinstall(brokers[0])
            self.add(fault, at: begin, lasting: lasting)
            if brokers.count > 2, Int.random(in: 0..<4, using: &random) > 0 {
                self.add(.kill(brokers[2]), at: time, lasting: Int64.random(in: 100...(2 * lasting), using: &random))
            }
            let others = begin + lasting + Int64.random(in: -200...200, using: &random)
            self.add(.kill(brokers[1]), at: others, lasting: Int64.random(in: 20...1500, using: &random))
            time = others + Int64.random(in: 1...(2 * pause), using: &random)
        }
    }

    /// Adds restarts with log directories as operators leave them, in one seed of four and from their own branch.
    package mutating func addTampering(_ tree: RandomTree, shape: inout ClusterShape, duration: Interval) {
        var random = tree.generator
        guard Int.random(in: 0..<4, using: &random) == 0 else { return }
        for index in shape.nodes.indices where shape.nodes[index].isBroker {
            shape.nodes[index].logDirectoryCount = max(2, shape.nodes[index].logDirectoryCount)
        }
        let states = DiskState.allCases
        let pause = Int64(250) << Int64.random(in: 0...3, using: &random)
        var time = Int64.random(in: 0...pause, using: &random)
        while time < duration.milliseconds {
            let node = shape.brokers[Int.random(in: shape.brokers.indices, using: &random)].id
            let state = states[Int.random(in: states.indices, using: &random)]
            self.add(.tamper(node, state), at: time, lasting: Int64.random(in: 20...1500, using: &random))
            time += Int64.random(in: 1...(2 * pause), using: &random)
        }
    }

    /// All times are in milliseconds.
    private mutating func add(_ fault: Fault, at time: Int64, lasting: Int64) {
        self.steps.append(FaultStep(time: .milliseconds(time), fault: fault, lasting: .milliseconds(lasting)))
    }
}
