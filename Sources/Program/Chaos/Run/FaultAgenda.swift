import Administration
import Client
import Core
import System

/// Injects the faults of a scenario. On the run's thread; `advance` is called every few milliseconds.
final class FaultAgenda {
    /// An action and its time. Actions that have to wait are scheduled again.
    private struct Entry {
        var at: Instant
        var order: Int
        var step: () throws(ChaosError) -> Void
    }

    private let run: RunningCluster
    private let admin: Admin
    private let commands: OperatorCommands
    /// The `join` or `decommission` in progress. The next one waits for it.
    private var scaling: ScalingStep?
    private var entries: [Entry] = []
    private var nextOrder = 0
    private var active = ActiveFaults()
    /// Nodes that are down because of a fault.
    private(set) var down: Set<Int> = []
    private(set) var spans: [FaultSpan] = []
    private var plannedCount = 0
    private var injectedCount = 0
    /// Starts or stops the storm with this number.
    private let storm: (_ number: Int, _ plan: (producers: Int, rate: Int)?) throws(ChaosError) -> Void

    private static let poll = Interval.milliseconds(10)
    /// How long to retry a selector while the cluster does not respond.
    private static let selectMax = Interval.seconds(3)
    /// The maximum time for a node to stop, or to be in sync again, during `roll`.
    private static let rollStepMax = Interval.seconds(40)

    init(
        _ run: RunningCluster, admin: Admin, commands: OperatorCommands,
        storm: @escaping (_ number: Int, _ plan: (producers: Int, rate: Int)?) throws(ChaosError) -> Void
    ) {
        self.run = run
        self.admin = admin
        self.commands = commands
        self.storm = storm
    }

    var isEmpty: Bool { self.entries.isEmpty }

    /// Schedules all occurrences of the faults.
    func plan(_ faults: [FaultPlan], from start: Instant) {
        for fault in faults {
            self.plannedCount += fault.count
            for turn in 0..<fault.count {
                let at = start + fault.at + Interval(nanoseconds: fault.every.nanoseconds * Int64(turn))
                self.add(at) { () throws(ChaosError) in
                    try self.begin(fault, turn: turn, giveUpAt: at + Self.selectMax)
                }
            }
        }
    }

    /// Runs all actions that are due.
    func advance(now: Instant) throws(ChaosError) {
        while let index = self.entries.indices.min(by: { self.key($0) < self.key($1) }),
            self.entries[index].at <= now
        {
            try self.entries.remove(at: index).step()
        }
    }

    private func key(_ index: Int) -> (Instant, Int) { (self.entries[index].at, self.entries[index].order) }

    private func add(_ at: Instant, _ step: @escaping () throws(ChaosError) -> Void) {
        self.entries.append(Entry(at: at, order: self.nextOrder, step: step))
        self.nextOrder += 1
    }

    private func soon(_ step: @escaping () throws(ChaosError) -> Void) {
        self.add(MonotonicClock.now() + Self.poll, step)
    }

    // MARK: Beginning

    private func begin(_ fault: FaultPlan, turn: Int, giveUpAt: Instant) throws(ChaosError) {
        if self.scaling != nil, fault.kind == .join || fault.kind == .decommission {
            return self.soon { () throws(ChaosError) in try self.begin(fault, turn: turn, giveUpAt: giveUpAt) }
        }
        let targets = fault.target.nodes(in: self.run.selectorView(turn: turn))
        guard !targets.isEmpty else {
            guard MonotonicClock.now() < giveUpAt else {
                self.run.note("\(fault.kind.word): cannot determine the target")
                return
            }
            return self.soon { () throws(ChaosError) in try self.begin(fault, turn: turn, giveUpAt: giveUpAt) }
        }
        self.injectedCount += 1
        let span = self.spans.count
        self.spans.append(
            FaultSpan(
                kind: fault.kind.word, target: fault.target.text, nodes: targets, from: self.run.secondsNow))
        let end = fault.length.map { MonotonicClock.now() + $0 }
        switch fault.kind {
        case .kill, .powerCut:
            if fault.kind == .kill { targets.forEach(self.run.kill) } else { try self.run.cutPower(of: targets) }
            self.down.formUnion(targets)
            if let end { self.add(end) { () throws(ChaosError) in try self.restart(targets, span) } }
        case .stop:
            for node in targets { self.run.processes.terminate(node) }
            self.down.formUnion(targets)
            self.awaitExit(targets, then: fault.length, span)
        case .roll(let kills):
            self.roll(targets[...], span, kills: kills)
        case .replaceVoter:
            // It counts when it is done.
            self.injectedCount -= 1
            self.replaceVoters(targets.filter { self.run.processes.plan.nodes[$0].isController }[...], span)
        case .pause:
            for node in targets { self.run.processes.pause(node) }
            self.finish(at: end, span) { for node in targets { self.run.processes.resume(node) } }
        case .reset:
            self.run.proxy.reset(targets)
            self.spans[span].to = self.run.secondsNow
        case .cut, .slowLink, .refuse, .slowDisk, .hungDisk, .fullDisk, .failingSync, .slowStore, .storeDown:
            self.active.add(span, fault.kind, targets: targets)
            try self.applyActive()
            self.finish(at: end, span) { () throws(ChaosError) in
                self.active.remove(span)
                try self.applyActive()
                try self.startDead(targets)
            }
        case .clock(let shift):
            for node in targets { try self.run.processes.shiftClock(of: node, by: shift) }
            self.finish(at: end, span) { () throws(ChaosError) in
                for node in targets { try self.run.processes.shiftClock(of: node, by: .zero) }
            }
        case .storm(let producers, let rate):
            try self.storm(span, (producers, rate))
            self.finish(at: end, span) { () throws(ChaosError) in try self.storm(span, nil) }
        case .join, .decommission:
            // It counts when it is done.
            self.injectedCount -= 1
            self.scaling = try ScalingStep(targets, joins: fault.kind == .join, run: self.run, admin: self.admin)
            self.awaitScaling(span)
        case .randomOperator(let pause):
            // It counts when it is done.
            self.injectedCount -= 1
            self.operate(RandomOperator(self.commands, pause: pause, until: end ?? .distantFuture, in: self.run), span)
        }
    }

    private func operate(_ randomOperator: RandomOperator, _ span: Int) {
        self.soon { () throws(ChaosError) in
            guard try randomOperator.advance() else { return self.operate(randomOperator, span) }
            if randomOperator.isSuccessful { self.injectedCount += 1 }
            self.spans[span].to = self.run.secondsNow
        }
    }

    private func awaitScaling(_ span: Int) {
        guard self.scaling?.advance() == true else { return self.soon { self.awaitScaling(span) } }
        self.scaling = nil
        self.injectedCount += 1
        self.spans[span].to = self.run.secondsNow
    }

    private func finish(at end: Instant?, _ span: Int, _ body: @escaping () throws(ChaosError) -> Void) {
        guard let end else { return }
        self.add(end) { () throws(ChaosError) in
            try body()
            self.spans[span].to = self.run.secondsNow
        }
    }

    private func applyActive() throws(ChaosError) {
        self.run.proxy.apply(self.active.conditions(nodes: self.run.nodes))
        for node in self.run.nodes {
            try self.run.setDiskFaults(self.active.diskLines(of: node), of: node)
            try self.run.processes.setStore(isMounted: !self.active.hasLostStore(node), on: node)
        }
    }

    /// Restarts nodes that have exited by themselves, like a supervisor after the disk is repaired.
    private func startDead(_ targets: [Int]) throws(ChaosError) {
        for node in targets where !self.down.contains(node) && !self.run.processes.isAlive(node) {
            try self.run.processes.start(node)
            self.run.note("node \(node) is started again")
        }
    }

    // MARK: Processes that come back

    private func restart(_ targets: [Int], _ span: Int) throws(ChaosError) {
        for node in targets { try self.run.processes.start(node) }
        self.down.subtract(targets)
        self.spans[span].to = self.run.secondsNow
        self.awaitServing(targets, span, since: MonotonicClock.now())
    }

    /// Records when the restarted nodes are in sync again.
    private func awaitServing(_ targets: [Int], _ span: Int, since: Instant) {
        if let view = self.run.view, view.at > since,
            targets.allSatisfy({ view.brokers.contains($0) && view.isInSync($0) || !self.run.isBroker($0) })
        {
            self.spans[span].servedAgain = self.run.secondsNow
        } else if MonotonicClock.now() - since < Self.rollStepMax, self.down.isDisjoint(with: targets) {
            self.watching += 1
            self.soon {
                self.watching -= 1
                self.awaitServing(targets, span, since: since)
            }
        }
    }

    /// The number of scheduled actions that only observe. The workload does not wait for them.
    private var watching = 0

    /// Whether there are actions other than observing.
    var isBusy: Bool { self.entries.count > self.watching }

    private func awaitExit(_ targets: [Int], then length: Interval?, _ span: Int) {
        guard targets.contains(where: self.run.processes.isAlive) else {
            for node in targets { self.run.proxy.nodeEnded(node) }
            guard let length else { return }
            return self.add(MonotonicClock.now() + length) { () throws(ChaosError) in
                try self.restart(targets, span)
            }
        }
        self.soon { self.awaitExit(targets, then: length, span) }
    }

    /// Restarts the first of `targets`, and the others when all replicas are in sync.
    private func roll(_ targets: ArraySlice<Int>, _ span: Int, kills: Bool) {
        guard let node = targets.first else {
            self.spans[span].to = self.run.secondsNow
            self.spans[span].servedAgain = self.run.secondsNow
            return
        }
        let step = self.spans.count
        self.spans.append(
            FaultSpan(
                kind: kills ? "kill" : "stop", target: "node \(node)", nodes: [node], from: self.run.secondsNow))
        if kills { self.run.kill(node) } else { self.run.processes.terminate(node) }
        self.down.insert(node)
        self.awaitRolled(node, step, since: MonotonicClock.now()) {
            self.spans[step].servedAgain = self.run.secondsNow
            self.roll(targets.dropFirst(), span, kills: kills)
        }
    }

    private func awaitRolled(_ node: Int, _ step: Int, since: Instant, then next: @escaping () -> Void) {
        self.soon { () throws(ChaosError) in
            let waited = MonotonicClock.now() - since
            if self.run.processes.isAlive(node) {
                if waited > Self.rollStepMax {
                    self.run.note("node \(node) did not leave within \(Int(waited.seconds)) s of SIGTERM")
                    self.run.kill(node)
                }
                return self.awaitRolled(node, step, since: since, then: next)
            }
            try self.run.processes.start(node)
            self.down.remove(node)
            self.spans[step].to = self.run.secondsNow
            self.awaitInSync(node, since: MonotonicClock.now(), then: next)
        }
    }

    private func awaitInSync(_ node: Int, since: Instant, then next: @escaping () -> Void) {
        self.soon {
            let waited = MonotonicClock.now() - since
            let isThere = self.run.view.map { view in
                view.at > since && view.isInSync() && (view.brokers.contains(node) || !self.run.isBroker(node))
            }
            if isThere == true { return next() }
            if waited > Self.rollStepMax {
                self.run.note(
                    "not all replicas were in sync \(Int(waited.seconds)) s after the restart of node \(node)")
                return next()
            }
            self.awaitInSync(node, since: since, then: next)
        }
    }

    /// Replaces the first of `targets`, and then the others.
    private func replaceVoters(_ targets: ArraySlice<Int>, _ span: Int, _ current: VoterReplacement? = nil) {
        guard let node = targets.first else { return }
        let replacement = current ?? VoterReplacement(of: node, run: self.run, admin: self.admin)
        self.soon { () throws(ChaosError) in
            guard try replacement.advance() else { return self.replaceVoters(targets, span, replacement) }
            guard targets.count == 1 else { return self.replaceVoters(targets.dropFirst(), span) }
            self.injectedCount += 1
            try self.restart([node], span)
        }
    }

    // MARK: The end

    /// Ends all active faults and restarts nodes that have exited.
    func heal() throws(ChaosError) {
        if let scaling = self.scaling {
            self.run.note("adding or removing brokers did not succeed: \(scaling.problem)")
        }
        self.scaling = nil
        self.entries = []
        self.watching = 0
        self.active.removeAll()
        try self.applyActive()
        for node in self.run.nodes {
            try self.run.processes.shiftClock(of: node, by: .zero)
            self.run.processes.resume(node)
            if !self.run.processes.isAlive(node) { try self.run.processes.start(node) }
        }
        self.down = []
    }

    /// Whether all planned faults were injected. Otherwise the run has not tested the scenario.
    var outcome: ExpectationOutcome {
        ExpectationOutcome(injected: self.injectedCount, of: self.plannedCount)
    }

    /// Nodes that are down without a fault.
    var unexpectedlyDead: [Int] {
        self.run.nodes.filter { !self.down.contains($0) && !self.run.processes.isAlive($0) }
    }
}
