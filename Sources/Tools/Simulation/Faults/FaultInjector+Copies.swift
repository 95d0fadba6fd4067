import Assembly
import Core
import Log
import Replicas
import SimulatedStorage
import Wire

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
        return { [weak self] in self?.start(from: copy, of: store) }
    }

    private func start(from copy: [String: ByteSlice], of store: StoreConditions) {
        let brokers = self.cluster.nodes.filter(\.shape.isBroker)
        guard !self.mendsStore || self.disksShow(whatIsMissingIn: copy, of: store) else {
            guard !self.isHealed else { return }
            self.cluster.world.schedule(after: Self.requestTimeMax, .fault, label: "the older store waits") {
                [weak self] in self?.start(from: copy, of: store)
            }
            return
        }
        self.count(.olderStore)
        // The store is a lost copy now, so the disks are the last one.
        if self.mendsStore { self.cluster.faultModel.damagedMax = 0 }
        for node in brokers { node.kill() }
        for node in brokers where self.isHealed && self.mendsStore {
            node.overrides["broker.session.timeout.ms"] = "9000"
        }
        let release = self.holdDown(brokers)
        self.cluster.world.schedule(after: Self.requestTimeMax, .fault, label: "the store is an older copy") {
            store.revert(to: copy)
            release()
        }
    }

    /// No product can notice a loss of which no running broker has a trace.
    private func disksShow(whatIsMissingIn copy: [String: ByteSlice], of store: StoreConditions) -> Bool {
        let brokers = self.cluster.shape.brokers
        let hasLostDisks = self.counts[Fault.olderDisk(.none).name] != nil
        if hasLostDisks {
            guard self.cluster.faultModel.damaged.isEmpty, self.servesAll(in: store), self.hasWrittenMarks else {
                return false
            }
        }
        let hasCloudRecords = !store.objects.keys(prefix: ObjectKeys.writeAheadLogs).isEmpty
        // The marks of tiered logs show an older store without stamps.
        if brokers.count == 1 || !hasCloudRecords && !Self.hasCloudManifest(store) { return true }
        if brokers.allSatisfy({ store.hasStamped($0.id, since: copy) }) { return true }
        // A copy that is newer than the stamps shows only if all brokers start within their wait.
        return self.isHealed && self.servesAll(in: store)
    }

    private static func hasCloudManifest(_ store: StoreConditions) -> Bool {
        store.objects.keys(prefix: ObjectKeys.topics).contains { key in
            guard case .partition(_, .manifest, _) = ObjectKeys.parse(key), let bytes = store.objects.object(key),
                case .success(let stored) = Result(catching: { try StoredManifest(bytes, key: key) })
            else { return false }
            return stored.head.writeAheadLog != nil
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

    /// Whether each owner of a cloud partition has a mark on the disk. Until then, it has acknowledged nothing.
    private var hasWrittenMarks: Bool {
        self.cluster.running.allSatisfy { machine in
            let replicas: [Partition] = machine.node?.replicas ?? []
            let owned = replicas.filter { $0.storage == .cloud && $0.figures.role == .leader }
            return owned.allSatisfy { machine.disk.content(of: "\($0.folder)/store-mark") != nil }
        }
    }

    /// Acts on the problems that the brokers report with the store.
    func followHealth() {
        guard self.mendsStore, let store = self.cluster.store else { return }
        let brokers = self.cluster.nodes.filter(\.shape.isBroker)
        let reports: [[TierProblems.Subject]] = brokers.map { $0.node?.storeSubjects ?? [] }
        // Trials are samples, so brokers promise nothing about other objects until each of them has seen one fail.
        if reports.allSatisfy({ $0.contains(.contract) }) { store.extendBreach() }
        if self.isHealed, !store.lacksObjects, self.counts[Fault.olderStore.name] != nil {
            for case .partition(let id) in reports.joined() { self.electCompleteReplica(id) }
            for case .retrieval(let id) in reports.joined() { self.restartIncompleteReplica(id) }
        }
        guard store.lacksObjects, reports.joined().contains(where: { Self.asksForNewerObjects($0, in: store) }) else {
            return
        }
        self.cluster.world.note(.fault, "the newer objects are copied back into the store")
        store.copyBack()
    }

    private static func asksForNewerObjects(_ subject: TierProblems.Subject, in store: StoreConditions) -> Bool {
        switch subject {
        case .missingLog, .partition, .takeover, .retrieval, .cache: true
        case .identity: store.lacksIdentity
        case .contract, .olderStore, .notices, .compaction, .segment: false
        }
    }
}
