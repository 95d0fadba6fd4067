import Core
import Replication
import SimulatedStorage
import Wire

/// The object store of a cluster with its current faults, which may overlap.
final class StoreConditions {
    let objects: SimulatedObjectStore
    private var outages = 0
    private var cuts: [NodeID: Int] = [:]
    /// The objects that the store had when an older copy replaced it.
    private(set) var newer: [String: ByteSlice] = [:]
    private(set) var lacksObjects = false
    /// Whether the older copy was taken before the brokers had written their identities.
    private(set) var lacksIdentity = false
    private var brokenPromise: SimulatedObjectStore.Promise?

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

    func failTrials(_ promise: SimulatedObjectStore.Promise) -> () -> Void {
        self.objects.breakPromise(promise, prefix: TrialStep.prefix)
        self.brokenPromise = promise
        return {
            self.brokenPromise = nil
            self.objects.breakPromise(nil)
        }
    }

    /// Breaks the promise of `failTrials` for all new objects, until that fault ends.
    func extendBreach() {
        if let promise = self.brokenPromise { self.objects.breakPromise(promise) }
    }

    /// Whether the disk of a broker has had a later stamp than `copy`.
    func hasStamped(_ broker: NodeID, since copy: [String: ByteSlice]) -> Bool {
        let folder = StoreStamp.folder(of: broker)
        let copied = copy.keys.filter { $0.hasPrefix(folder) }.compactMap(StoreStamp.number).max() ?? 0
        // The disk has a stamp before the one below it is deleted.
        return self.objects.keys(prefix: folder).compactMap(StoreStamp.number).min() ?? 0 > max(copied, 1)
    }

    func copy() -> [String: ByteSlice] {
        Dictionary(uniqueKeysWithValues: self.objects.keys(prefix: "").map { ($0, self.objects.object($0) ?? .empty) })
    }

    func revert(to copy: [String: ByteSlice]) {
        self.newer = self.copy()
        self.lacksObjects = true
        self.lacksIdentity = self.newer.keys.contains { $0.hasPrefix(ObjectKeys.identities) && copy[$0] == nil }
        for key in Set(self.newer.keys).union(copy.keys) { self.objects.set(key, to: copy[key]) }
    }

    func copyBack() {
        (self.lacksObjects, self.lacksIdentity) = (false, false)
        for (key, bytes) in self.newer { self.objects.set(key, to: bytes) }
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
