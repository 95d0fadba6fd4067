import Core
import TestSupport
import Testing

@testable import Inspection

struct RolloutSimulationTests {
    @Test("random upgrades, crashes and drains keep the invariants, and every roll ends") func random() {
        var evictions = 0
        for seed in 1...scaled(20, thorough: 1000) {
            var world = World(seed: UInt64(seed))
            for _ in 0..<1000 { world.advance(hasFaults: true) }
            // An operator may always stay with the present brokers.
            world.upgrade(brokerCount: world.release.sets[0].ids.count, isListed: false)
            for _ in 0..<20_000 where !world.hasRested { world.advance(hasFaults: false) }
            let violations = world.violations + (world.hasRested ? [] : ["the roll does not end"])
            #expect(violations.isEmpty, "seed \(seed)")
            evictions += world.evictions
        }
        #expect(evictions > 0)
    }
}

/// Kubernetes with two keepers, whose requests arrive late. A revision is the values followed by the stamp.
private struct World {
    var release = Release.sample()
    var violations: [String] = []
    var evictions = 0
    var hasRested = false
    private var random: SeededRandom
    private var requests: [Roll.Step] = [.rest, .rest]
    private var values = "1"
    private var secret = "/0"
    private var replicaCounts = [100: 1, 101: 1]
    private var time = 1

    init(seed: UInt64) {
        self.random = SeededRandom(seed: seed)
        for index in 0..<3 { self.release.sets[index].secret = "s" }
    }

    mutating func advance(hasFaults: Bool) {
        self.time += 1
        let index = self.draw(3)
        let group = self.release.sets[index]
        let name = group.pod(group.ids.lowerBound + self.draw(3))
        let keeper = self.draw(2)
        switch self.draw(hasFaults ? 205 : 200) {
        case 0..<40: self.decide(keeper)
        case 40..<70: self.deliver(keeper)
        case 70..<180: self.runPod(name, of: group)
        case 180..<200:
            self.release.sets[index].values = self.values
            self.release.sets[index].revision = group.values == self.values ? self.values + (group.stamp ?? "") : nil
        case 200: self.upgrade(brokerCount: index + 1, isListed: keeper == 0)
        case 201: self.secret = "/\(self.time)"
        case 202: self.release.pods[name]?.state = .stopped
        case 203: self.replicaCounts[100 + index] = keeper
        default: if self.areReady(except: name) { self.release.pods[name]?.state = .terminating }
        }
    }

    mutating func upgrade(brokerCount: Int, isListed: Bool) {
        let ids = 100..<100 + brokerCount
        let brokers: [String] = ids.map { "a-\($0)" } + ["b-200"]
        let change = ReleaseChange(
            clusterID: "id", controllerCount: 3, brokers: Set(brokers), decommissioned: isListed ? [101, 102] : [])
        guard change.refusals(for: self.release, record: nil, replicaCounts: self.replicaCounts).isEmpty else { return }
        for id in self.release.sets[0].ids where !ids.contains(id) {
            self.check(self.replicaCounts[id, default: 0] == 0, "a broker with replicas is removed")
        }
        self.release.sets[0].ids = ids
        self.values = "\(self.time)"
        self.hasRested = false
    }

    private mutating func decide(_ keeper: Int) {
        let step = Roll(values: self.values, setCount: 3).step(for: self.release, stamps: ["s": self.secret])
        let current = self.values + self.secret
        self.requests[keeper] = step
        switch step {
        case .evict(let pod):
            let isApplied = self.release.sets.allSatisfy { $0.revision == current }
            self.check(isApplied, "a node restarts in a half-applied upgrade")
            self.check(self.areReady(except: pod.name), "a second node stops")
            self.check(pod.revision != current, "a current node restarts")
        case .rest:
            let isCurrent = self.release.pods.values.allSatisfy { $0.revision == current }
            self.check(isCurrent && self.areReady(except: ""), "the keeper is ready too early")
            self.hasRested = true
        case .prepare, .delete, .waitForUpgrade, .waitForSecret, .waitForPods: break
        }
    }

    private mutating func deliver(_ keeper: Int) {
        switch self.requests[keeper] {
        case .prepare(let group, let stamp):
            guard let index = self.release.sets.firstIndex(of: group) else { return }
            self.release.sets[index].stamp = stamp
            self.release.sets[index].revision = nil
        case .delete(let pod):
            guard self.release.pods[pod.name] == pod else { return }
            self.check(pod.state == .stopped, "a running node is deleted without the disruption budget")
            self.release.pods[pod.name]?.state = .terminating
        case .evict(let pod):
            guard self.release.pods[pod.name]?.uid == pod.uid, self.areReady(except: pod.name) else { return }
            self.release.pods[pod.name]?.state = .terminating
            self.evictions += 1
        case .rest, .waitForUpgrade, .waitForSecret, .waitForPods: break
        }
    }

    private mutating func runPod(_ name: String, of group: Release.StatefulSet) {
        let isWanted = group.ids.contains { group.pod($0) == name }
        if let pod = self.release.pods[name] {
            self.release.pods[name]?.state = pod.state == .stopped ? .unready : .ready
            if pod.state == .terminating || !isWanted { self.release.pods[name] = nil }
        } else if isWanted, let revision = group.revision {
            self.release.pods[name] = Release.Pod(name: name, uid: "\(self.time)", revision: revision, state: .stopped)
        }
    }

    private func areReady(except name: String) -> Bool {
        let names: [String] = self.release.sets.flatMap { group in group.ids.map { group.pod($0) } }
        return names.allSatisfy { $0 == name || self.release.pods[$0]?.state == .ready }
    }

    private mutating func draw(_ count: Int) -> Int { Int.random(in: 0..<count, using: &self.random) }

    private mutating func check(_ holds: Bool, _ violation: String) {
        if !holds { self.violations.append("step \(self.time): \(violation)") }
    }
}
