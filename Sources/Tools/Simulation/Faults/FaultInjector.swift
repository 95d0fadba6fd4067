import Chaos
package import Core
import SimulatedStorage

/// Executes a fault plan. Each fault occurs at its time if the fault model allows it, and is undone after its duration.
/// Like a supervisor, it restarts nodes that have exited by themselves.
package final class FaultInjector {
    package let cluster: SimulatedCluster
    package let plan: FaultSchedule
    /// The number of faults of each kind.
    package private(set) var counts: [String: Int] = [:]
    /// The number of faults that keep each node stopped. The supervisor does not restart such nodes.
    private var heldDown: [NodeID: Int] = [:]
    /// Nodes whose disk will be replaced soon, so their current data does not count.
    private var losingDisk: Set<NodeID> = []
    /// The nodes whose latest `rot` has lasted its time.
    var awaitingRepair: Set<NodeID> = []
    /// Unregisters a broker without waiting for the response.
    package var unregister: (NodeID) -> Void = { _ in }
    /// Answers the report that the store lacks records of a partition, after the newer objects were copied back.
    var electCompleteReplica: (TopicIDPartition) -> Void = { _ in }
    /// Answers the report that a replica cannot get its records back from the store.
    var restartIncompleteReplica: (TopicIDPartition) -> Void = { _ in }
    /// Functions that undo the current faults, by number of the fault.
    private var undoing: [Int: () -> Void] = [:]
    private var nextNumber = 0
    private(set) var isHealed = false
    /// Whether an operator mends an older copy of the store when a broker asks for that.
    var mendsStore = true
    /// The number of starts of each node when the faults ended. Only these processes may still report a disk fault.
    private var startsAtHealing: [NodeID: Int] = [:]
    /// The sum of the jumps of each node's wall clock, in milliseconds.
    private var clockOffsets: [NodeID: Int64] = [:]
    private var random: SeededRandom

    private var world: World { self.cluster.world }
    private var model: FaultModel { self.cluster.faultModel }
    private var network: SimulatedNetwork { self.cluster.world.network }

    /// The interval at which the supervisor and the fault model check the nodes.
    private static let watchInterval = Interval.milliseconds(250)
    static let watchLabel = "supervision"
    /// A leader refuses a record that is an hour ahead of its clock (`message.timestamp.after.max.ms`).
    private static let clockLagMsMax: Int64 = 58 * 60_000
    /// A leader refuses a redrive's batch that is 12 hours behind its clock (half of `producer.id.expiration.ms`).
    private static let clockLeadMsMax: Int64 = 11 * 3_600_000

    package init(_ plan: FaultSchedule, cluster: SimulatedCluster) {
        self.plan = plan
        self.cluster = cluster
        self.random = cluster.world.random.branch("faults").generator
    }

    /// Starts the plan.
    package func begin() {
        for step in self.plan.steps { self.schedule(step) }
        self.watch()
    }

    private func schedule(_ step: FaultStep) {
        self.world.schedule(after: step.time, .fault, label: "\(step.fault) for \(step.lasting.milliseconds) ms") {
            [weak self] in
            self?.strike(step)
        }
    }

    /// Undoes all current faults and ignores the later ones. Then all nodes run except those in `dead`, which are
    /// killed.
    package func heal(but dead: Set<NodeID> = []) {
        self.endFaults()
        self.network.mendAll()
        for node in self.cluster.nodes { node.cancelCrash() }
        for node in self.cluster.nodes where dead.contains(node.id) { node.kill() }
        for id in dead { self.heldDown[id, default: 0] += 1 }
        for node in self.cluster.nodes { self.startsAtHealing[node.id] = node.starts }
        self.killNodesWithFailedLogs()
        self.supervise()
    }

    /// The first step of `heal`, which leaves the faults of other clusters alone.
    func endFaults() {
        self.isHealed = true
        for number in self.undoing.keys.sorted() { self.undoing.removeValue(forKey: number)?() }
    }

    /// Reduces the offsets of the clocks if a broker would refuse the records of another broker or of a client. The clocks
    /// of clients never jump. `heal` leaves all clocks as they are.
    package func limitClockOffsets() {
        let brokers: [NodeID] = self.cluster.shape.brokers.map(\.id)
        let offsets: [Int64] = brokers.map { self.clockOffsets[$0] ?? 0 }
        let lead: Int64 = max(0, offsets.max() ?? 0)
        let lag: Int64 = lead - (offsets.min() ?? 0)
        guard lag > Self.clockLagMsMax || lead > Self.clockLeadMsMax else { return }
        let limit: Int64 = Self.clockLagMsMax / 2
        for (id, offset) in zip(brokers, offsets) where abs(offset) > limit {
            let limited: Int64 = offset.signum() * limit
            self.moveClock(of: id, byMilliseconds: limited - offset)
            self.world.note(.fault, "the offset of the clock of node \(id) is cut from \(offset) to \(limited) ms")
        }
    }

    private func moveClock(of id: NodeID, byMilliseconds milliseconds: Int64) {
        self.cluster.node(id).machine.clock.wallStart += milliseconds
        self.cluster.hasClockJumped = true
        self.clockOffsets[id, default: 0] += milliseconds
    }

    // MARK: - Striking

    private func strike(_ step: FaultStep) {
        guard let undo = self.inflict(step.fault, lasting: step.lasting) else { return }
        self.world.schedule(after: step.lasting, .fault, label: "end of \(step.fault)", undo)
    }

    /// Begins a fault now. Returns a function that ends it before the healing; nil if the fault is not allowed.
    ///
    /// - Parameter lasting: the delay of connections that break late or stall.
    func inflict(_ fault: Fault, lasting: Interval = .seconds(1)) -> (() -> Void)? {
        guard !self.isHealed, let undo = self.perform(fault, lasting: lasting) else { return nil }
        // An older store counts when the copy is put back, which may never happen.
        if fault != .olderStore { self.count(fault) }
        self.nextNumber += 1
        let number = self.nextNumber
        let entry = fault.disturbance(in: self.cluster.shape).flatMap { kind, nodes in
            let entry = self.cluster.disturbances.begin(kind, on: nodes, at: self.world.now)
            // A clock stays wrong.
            return kind == .wrongClock ? nil : entry
        }
        self.undoing[number] = { [cluster] in
            undo()
            if let entry { cluster.disturbances.end(entry, at: cluster.world.now) }
        }
        return { [weak self] in self?.undoing.removeValue(forKey: number)?() }
    }

    func count(_ fault: Fault) { self.counts[fault.name, default: 0] += 1 }

    /// Executes a fault and returns a function that undoes it; nil if the fault is not allowed now.
    private func perform(_ fault: Fault, lasting: Interval) -> (() -> Void)? {
        switch fault {
        case .kill, .killWithinWrite, .losePower, .losePowerWithinWrite, .reboot, .killAll, .losePowerEverywhere,
            .losePowerEverywhereWithinWrite, .killZone, .pause, .shutDown, .replaceDisk, .exchangeDisk, .reinstall,
            .reconfigure, .pauseAll:
            self.performOnProcess(fault)
        case .cut, .cutOneWay, .isolate, .deafen, .silence, .cutZone, .slowLinks, .breakConnections, .cutFromNodes:
            self.performOnNetwork(fault, lasting: lasting)
        case .slowDisk, .failReads, .failWrites, .failSynchronizing, .fillDisk, .rot, .flipReads, .slowProcessor,
            .jumpClock:
            self.performOnMachine(fault)
        case .cutFromPeers(let id): self.cutFromPeers(id)
        case .hangFlushes(let id): self.cluster.node(id).machine.hangDisk(withWrites: false)
        case .hangWrites(let id): self.cluster.node(id).machine.hangDisk(withWrites: true)
        case .storeDown: self.cluster.store?.takeDown()
        case .cutFromStore(let id): self.cluster.store?.cut(id)
        case .unreliableStore(let seed): self.cluster.store?.makeUnreliable(seed: seed)
        case .inconsistentStore(let promise): self.cluster.store?.failTrials(promise)
        case .olderDisk(let id): self.startLater(fromCopyOf: self.cluster.node(id))
        case .olderStore: self.startLaterFromCopyOfStore()
        case .tamper(let id, let state):
            self.tamper(with: self.cluster.node(id), state)
        case .sequence(let sequence):
            self.begin(sequence)
        }
    }

    // MARK: - Sequences

    private func begin(_ sequence: FaultSequence) -> (() -> Void)? {
        guard let cast = FaultSequence.Cast.choose(in: self.cluster, &self.random) else { return nil }
        for step in sequence.steps(cast) { self.schedule(step) }
        return {}
    }

    func holdDown(_ nodes: [SimulatedNode]) -> () -> Void {
        for node in nodes { self.heldDown[node.id, default: 0] += 1 }
        return { [weak self] in
            guard let self else { return }
            for node in nodes { self.heldDown[node.id, default: 1] -= 1 }
            self.supervise()
        }
    }

    private func performOnProcess(_ fault: Fault) -> (() -> Void)? {
        switch fault {
        case .kill(let id):
            self.cluster.node(id).kill()
            return self.holdDown([self.cluster.node(id)])
        case .killWithinWrite(let id, let operations):
            self.cluster.node(id).crash(afterOperations: operations, losingPower: false)
            return {}
        case .losePower(let id), .reboot(let id):
            let node = self.cluster.node(id)
            guard self.model.mayLosePower(node.shape) else { return nil }
            self.damage(node)
            node.losePower()
            if case .reboot = fault { node.machine.hasPower = true }
            return self.holdDown([node])
        case .losePowerWithinWrite(let id, let operations):
            let node = self.cluster.node(id)
            guard self.model.mayLosePower(node.shape) else { return nil }
            self.damage(node)
            node.crash(afterOperations: operations, losingPower: true)
            return {}
        case .killAll:
            for node in self.cluster.nodes { node.kill() }
            return self.holdDown(self.cluster.nodes)
        case .losePowerEverywhere:
            guard self.model.flushesEachRecord else { return nil }
            for node in self.cluster.nodes { node.losePower() }
            return self.holdDown(self.cluster.nodes)
        case .losePowerEverywhereWithinWrite(let id, let operations):
            return self.losePowerEverywhere(within: self.cluster.node(id), operations)
        case .killZone(let zone):
            let nodes = self.cluster.nodes.filter { $0.shape.zone == zone }
            for node in nodes { node.kill() }
            return self.holdDown(nodes)
        case .pause(let id):
            let node = self.cluster.node(id)
            node.pause()
            return { node.resume() }
        case .pauseAll:
            for node in self.cluster.nodes { node.pause() }
            return { [cluster] in for node in cluster.nodes { node.resume() } }
        case .shutDown(let id):
            let node = self.cluster.node(id)
            node.shutDown()
            return self.holdDown([node])
        case .replaceDisk(let id): return self.replaceDisk(of: self.cluster.node(id))
        case .exchangeDisk(let id): return self.exchangeDisk(of: self.cluster.node(id))
        case .reinstall(let id):
            guard let release = self.replaceDisk(of: self.cluster.node(id)) else { return nil }
            self.unregister(id)
            return release
        case .reconfigure(let id, let key, let value):
            let node = self.cluster.node(id)
            node.kill()
            node.overrides[key] = value
            return self.holdDown([node])
        default:
            preconditionFailure("\(fault) does not affect a process")
        }
    }

    private func replaceDisk(of node: SimulatedNode) -> (() -> Void)? {
        guard self.model.mayReplaceDisk(node.shape) else { return nil }
        node.kill()
        // All its records are lost, even if they were flushed.
        self.model.damage(node.id)
        node.replaceDisk()
        return self.holdDown([node])
    }

    private func tamper(with node: SimulatedNode, _ state: DiskState) -> (() -> Void)? {
        guard !state.losesRecords || self.model.mayReplaceDisk(node.shape) else { return nil }
        node.kill()
        guard node.tampering.apply(state, &self.random) else { return nil }
        if state.losesRecords { self.model.damage(node.id) }
        guard state == .unreadableDirectory else { return self.holdDown([node]) }
        self.supervise()
        return { [weak self] in
            node.kill()
            node.tampering.repair()
            self?.supervise()
        }
    }

    /// The node has time for the controlled shutdown until the end of the fault.
    private func exchangeDisk(of node: SimulatedNode) -> (() -> Void)? {
        guard self.model.mayReplaceDisk(node.shape) else { return nil }
        self.model.damage(node.id)
        self.losingDisk.insert(node.id)
        node.shutDown()
        let release = self.holdDown([node])
        return { [weak self] in
            node.kill()
            node.replaceDisk(oneOfSeveral: true)
            self?.losingDisk.remove(node.id)
            release()
        }
    }

    private func losePowerEverywhere(within node: SimulatedNode, _ operations: Int) -> (() -> Void)? {
        guard self.model.mayLosePowerTogether(node.shape) else { return nil }
        node.crash(afterOperations: operations, losingPower: true) { [weak self] in
            guard let self else { return }
            for other in self.cluster.nodes where other !== node && self.model.mayLosePowerTogether(other.shape) {
                other.losePower()
            }
        }
        return {}
    }

    /// Marks a broker as damaged if it may lose records.
    private func damage(_ node: SimulatedNode) {
        if node.shape.isBroker, !self.model.flushesEachRecord { self.model.damage(node.id) }
    }

    // MARK: - The network

    private func performOnNetwork(_ fault: Fault, lasting: Interval) -> (() -> Void)? {
        switch fault {
        case .cut(let one, let two): return self.cut([(one, two), (two, one)])
        case .cutOneWay(let one, let two): return self.cut([(one, two)])
        case .isolate(let id):
            return self.cut(self.inbound(id) + self.outbound(id))
        case .cutFromNodes(let id):
            return self.cut(self.cluster.nodes.filter { $0.id != id }.flatMap { [(id, $0.id), ($0.id, id)] })
        case .deafen(let id): return self.cut(self.inbound(id))
        case .silence(let id): return self.cut(self.outbound(id))
        case .cutZone(let zone):
            let inside = self.network.machines(in: zone)
            let outside = self.network.machines.filter { $0.zone != zone }
            return self.cut(inside.flatMap { one in outside.flatMap { [(one, $0), ($0, one)] } })
        case .slowLinks(let id, let extra):
            let links = self.inbound(id) + self.outbound(id)
            for (one, two) in links {
                self.network.changeLink(from: one, to: two) { $0.latency = $0.latency + extra }
            }
            return { [network] in
                for (one, two) in links {
                    network.changeLink(from: one, to: two) { $0.latency = $0.latency - extra }
                }
            }
        case .breakConnections(let id, let kind):
            self.network.breakConnections(of: self.cluster.node(id).machine, kind, delay: lasting)
            return {}
        default:
            preconditionFailure("\(fault) does not affect the network")
        }
    }

    private func cutFromPeers(_ id: NodeID) -> () -> Void {
        let machine = self.cluster.node(id).machine
        let peers = self.cluster.nodes.filter { $0.id != id }.map(\.machine)
        let links = peers.flatMap { [(machine, $0), ($0, machine)] }
        for (one, two) in links { self.network.changeLink(from: one, to: two) { $0.brokerCuts += 1 } }
        return { [network] in
            for (one, two) in links { network.changeLink(from: one, to: two) { $0.brokerCuts -= 1 } }
        }
    }

    private typealias Link = (SimulatedMachine, SimulatedMachine)

    private func others(_ id: NodeID) -> [SimulatedMachine] {
        let machine = self.cluster.node(id).machine
        return self.network.machines.filter { $0 !== machine }
    }

    private func inbound(_ id: NodeID) -> [Link] { self.others(id).map { ($0, self.cluster.node(id).machine) } }

    private func outbound(_ id: NodeID) -> [Link] { self.others(id).map { (self.cluster.node(id).machine, $0) } }

    private func cut(_ pairs: [(NodeID, NodeID)]) -> () -> Void {
        self.cut(pairs.map { (self.cluster.node($0).machine, self.cluster.node($1).machine) })
    }

    private func cut(_ links: [Link]) -> () -> Void {
        for (one, two) in links { self.network.cut(from: one, to: two) }
        return { [network] in
            for (one, two) in links { network.mend(from: one, to: two) }
        }
    }

    // MARK: - Machines

    private func slow(
        _ id: NodeID, _ part: ReferenceWritableKeyPath<SimulatedMachine, Slowdowns>, by factor: Int64
    ) -> () -> Void {
        let machine = self.cluster.node(id).machine
        machine[keyPath: part].begin(factor)
        return { machine[keyPath: part].end(factor) }
    }

    private func performOnMachine(_ fault: Fault) -> (() -> Void)? {
        switch fault {
        case .slowDisk(let id, let factor): return self.slow(id, \.diskSlowdowns, by: factor)
        case .slowProcessor(let id, let factor): return self.slow(id, \.processorSlowdowns, by: factor)
        case .failReads(let id): return self.failDisk(id, .read)
        case .failWrites(let id): return self.failDisk(id, .write)
        case .failSynchronizing(let id): return self.failDisk(id, .synchronize)
        case .fillDisk(let id, let room):
            let node = self.cluster.node(id)
            node.disk.limit(room: room)
            return { [weak self] in
                node.disk.limit(bytes: nil)
                self?.repair(node)
            }
        case .rot(let id): return self.rot(self.cluster.node(id))
        case .flipReads(let id, let interval):
            let node = self.cluster.node(id)
            node.flipReads(oneIn: interval)
            return { node.flipReads(oneIn: nil) }
        case .jumpClock(let id, let milliseconds):
            self.moveClock(of: id, byMilliseconds: milliseconds)
            return {}
        default:
            preconditionFailure("\(fault) does not affect a machine")
        }
    }

    private func failDisk(_ id: NodeID, _ operation: SimulatedNode.DiskOperation) -> () -> Void {
        let node = self.cluster.node(id)
        node.failDisk(operation, true)
        return { [weak self] in
            node.failDisk(operation, false)
            self?.repair(node)
        }
    }

    /// Restarts a node with a failed log as soon as its disk works again.
    private func repair(_ node: SimulatedNode) {
        if node.hasFailedLog { node.kill() }
        self.supervise()
    }

    // MARK: - Supervision

    private func watch() {
        self.world.schedule(after: Self.watchInterval, .check, label: Self.watchLabel) { [weak self] in
            guard let self else { return }
            self.followRepairs()
            for id in self.model.damaged.sorted() where !self.losingDisk.contains(id) && self.cluster.hasCaughtUp(id) {
                self.model.repaired(id)
            }
            self.killNodesWithFailedLogs()
            self.supervise()
            self.followHealth()
            self.watch()
        }
    }

    /// A failed log cannot be used until its node restarts. A job that met a fault may report it after the healing.
    private func killNodesWithFailedLogs() {
        for node in self.cluster.nodes where node.starts == self.startsAtHealing[node.id] && node.hasFailedLog {
            node.kill()
        }
    }

    /// Starts all stopped nodes that no fault keeps stopped.
    func supervise() {
        for node in self.cluster.nodes where !node.isRunning && self.heldDown[node.id, default: 0] <= 0 {
            node.start()
        }
    }
}
