import ApusCore
import SimulatedStorage

/// The object store of a cluster with its current faults, which may overlap.
final class StoreConditions {
    let objects: SimulatedObjectStore
    private var outages = 0
    private var cuts: [NodeID: Int] = [:]

    init(in world: World) {
        var random = world.random.branch("store").generator
        self.objects = SimulatedObjectStore(seed: random.next()) { [unowned world] delay, work in
            world.schedule(outsideOfHosts: work, after: delay)
        }
    }

    /// Each fault returns a function that ends it.
    func takeDown() -> () -> Void {
        self.countOutage(1)
        return { self.countOutage(-1) }
    }

    func cut(_ node: NodeID) -> () -> Void {
        self.countCut(of: node, 1)
        return { self.countCut(of: node, -1) }
    }

    func makeUnreliable(seed: UInt64) -> () -> Void {
        var random = SeededRandom(seed: seed)
        self.objects.faults = .random(using: &random)
        self.countOutage(0)
        return {
            self.objects.faults = .none
            self.countOutage(0)
        }
    }

    private func countOutage(_ change: Int) {
        self.outages += change
        self.objects.faults.isDown = self.outages > 0
    }

    private func countCut(of node: NodeID, _ change: Int) {
        self.cuts[node, default: 0] += change
        self.objects.setReachable(self.cuts[node] == 0, client: Int(node.rawValue))
    }
}
