package import Core

/// A fault that a test has injected, or an effect that it has observed.
package struct Disturbance: Equatable, Sendable {
    package enum Kind: Sendable {
        /// The process has ended.
        case stopped
        /// The node is paused, cut off or slow, so other nodes may wait for it.
        case impaired
        case fullDisk
        case failingDisk
        case wrongClock
        /// The object store is slow or down.
        case store
        /// Effects, as the metadata shows them.
        case fenced, outOfSync

        var isEffect: Bool { self == .fenced || self == .outOfSync }
    }

    let kind: Kind
    let nodes: Set<NodeID>
    let start: Instant
    var end: Instant?
}

/// The disturbances of one run.
package struct DisturbanceLog: Sendable {
    private var all: [Disturbance] = []
    /// The index of the latest observation of each kind.
    private var observed: [Disturbance.Kind: Int] = [:]

    package init() {}

    /// Returns the number with which to end it.
    @discardableResult
    package mutating func begin(
        _ kind: Disturbance.Kind, on nodes: [NodeID], at start: Instant, until end: Instant? = nil
    ) -> Int {
        self.all.append(Disturbance(kind: kind, nodes: Set(nodes), start: start, end: end))
        return self.all.count - 1
    }

    package mutating func end(_ number: Int, at now: Instant) { self.all[number].end = now }

    /// These nodes are in a state until the next observation of its kind.
    package mutating func observe(_ kind: Disturbance.Kind, on nodes: [NodeID], at now: Instant) {
        if let last = self.observed[kind] {
            guard self.all[last].nodes != Set(nodes) else { return }
            self.end(last, at: now)
        }
        self.observed[kind] = nodes.isEmpty ? nil : self.begin(kind, on: nodes, at: now)
    }

    /// Whether a fault can have made a node look silent or grey: one of its own, or one that slows others down.
    package func mayDelay(_ node: NodeID, at time: Instant, recovery: Interval) -> Bool {
        self.all.contains { fault in
            !fault.kind.isEffect && fault.kind != .wrongClock && time <= (fault.end ?? time) + recovery
                && (fault.nodes.contains(node) || fault.kind == .impaired)
        }
    }

    /// The disturbances since the cluster was last left alone for `recovery`. One that has ended long ago can be among
    /// them, because later ones may have kept its nodes from recovering.
    package func unhealed(at time: Instant, recovery: Interval) -> [Disturbance] {
        var unhealed: [Disturbance] = []
        var healedAt = time
        for next in self.all.sorted(by: { $0.start < $1.start }) where next.start <= time {
            if next.start > healedAt { unhealed = [] }
            let end = (next.end ?? time) + recovery
            healedAt = unhealed.isEmpty ? end : max(healedAt, end)
            unhealed.append(next)
        }
        return time <= healedAt ? unhealed : []
    }
}
