import ApusCore
import NodeAssembly
import Replicas
import SimulatedStorage
import StoredObjects

/// An operator takes a copy at the start of a fault, and starts from it at its end.
extension FaultInjector {
    /// The longest time for which a request of a killed broker is on its way to a reliable store.
    private static let requestTimeMax = Interval.milliseconds(50)

    func startLater(fromCopyOf node: SimulatedNode) -> (() -> Void)? {
        guard node.shape.hasMetadataDirectory, !node.isRotten else { return nil }
        let copy = DiskCopy(of: node)
        return { [weak self] in
            guard let self, !self.isHealed, self.cluster.faultModel.mayReplaceDisk(node.shape) else { return }
            node.kill()
            self.cluster.faultModel.damage(node.id)
            copy.restore(on: node)
            self.supervise()
        }
    }

    func startLaterFromCopyOfStore() -> (() -> Void)? {
        guard let store = self.cluster.store else { return nil }
        let copy = store.copy()
        return { [weak self] in
            guard let self else { return }
            let brokers = self.cluster.nodes.filter(\.shape.isBroker)
            guard brokers.count == 1 || !self.mendsStore || self.servesAll(in: store) else { return }
            for node in brokers { node.kill() }
            let release = self.holdDown(brokers)
            self.cluster.world.schedule(after: Self.requestTimeMax, .fault, label: "the store is an older copy") {
                store.revert(to: copy)
                release()
            }
        }
    }

    /// Whether each partition in the store has a leader. During a takeover, no log may show what the store has had.
    private func servesAll(in store: StoreConditions) -> Bool {
        let replicas = self.cluster.running.flatMap { $0.node?.replicas ?? [] }
        let served = Set(replicas.filter { $0.figures.role == .leader }.map(\.id))
        return store.objects.keys(prefix: ObjectKeys.topics).allSatisfy { key in
            guard case .partition(let id, _, _) = ObjectKeys.parse(key) else { return true }
            return served.contains(id)
        }
    }

    /// The operator copies the newer objects back only if the health of a broker names a partition.
    func followHealth() {
        guard self.mendsStore, let store = self.cluster.store, store.lacksObjects,
            self.cluster.running.contains(where: { $0.node?.storeProblem?.hasPrefix("partition ") == true })
        else { return }
        self.cluster.world.note(.fault, "the newer objects are copied back into the store")
        store.copyBack()
    }
}
