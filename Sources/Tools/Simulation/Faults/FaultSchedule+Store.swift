import Core

extension FaultSchedule {
    /// Adds faults of the object store, and leaders that are replaced without noticing it.
    mutating func addStoreFaults(_ tree: RandomTree, shape: ClusterShape, duration: Interval) {
        var random = tree.generator
        func add(_ fault: Fault, at time: Int64, lasting: Int64) {
            self.steps.append(FaultStep(time: .milliseconds(time), fault: fault, lasting: .milliseconds(lasting)))
        }
        if Int.random(in: 0..<4, using: &random) > 0 {
            add(.unreliableStore(seed: random.next()), at: 0, lasting: duration.milliseconds)
        }
        let pause = Int64(300) << Int64.random(in: 0...3, using: &random)
        var time = Int64.random(in: 0...pause, using: &random)
        while time < duration.milliseconds {
            let broker = shape.brokers[Int.random(in: shape.brokers.indices, using: &random)].id
            let faults: [Fault] = [
                .storeDown, .cutFromStore(broker), .pause(broker), .cutFromNodes(broker), .cutFromNodes(broker),
                .kill(broker), .replaceDisk(broker),
            ]
            add(
                faults[Int.random(in: faults.indices, using: &random)], at: time,
                lasting: Int64.random(in: 20...2000, using: &random))
            time += Int64.random(in: 1...(2 * pause), using: &random)
        }
    }
}
