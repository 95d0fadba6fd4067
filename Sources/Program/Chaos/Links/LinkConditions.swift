package import Core

/// One end of a link between processes.
package enum LinkEnd: Hashable, Sendable {
    /// All clients together.
    case clients
    case node(Int)
}

/// The condition of one direction of a link.
package struct LinkCondition: Equatable, Sendable {
    /// Data is held back, and new connections hang.
    package var isCut = false
    /// The same for all listeners but those of controllers.
    package var isCutForBrokers = false
    package var latency = Interval.zero
    /// Nil for no limit.
    package var bytesPerSecond: Int?
    /// New connections are reset.
    package var isRefused = false

    package static let whole = LinkCondition()

    /// The condition for a connection to a listener with this port.
    func applied(to port: UInt16) -> LinkCondition {
        var condition = self
        if self.isCutForBrokers, port != LinkAddress.controllerPort { condition.isCut = true }
        return condition
    }
}

/// The conditions of all links, for each direction. Links without a condition work normally.
package struct LinkConditions: Equatable, Sendable {
    private struct Pair: Hashable, Sendable {
        var from: LinkEnd
        var to: LinkEnd
    }

    private var pairs: [Pair: LinkCondition] = [:]

    package init() {}

    package subscript(from: LinkEnd, to: LinkEnd) -> LinkCondition {
        get { self.pairs[Pair(from: from, to: to)] ?? .whole }
        set { self.pairs[Pair(from: from, to: to)] = newValue == .whole ? nil : newValue }
    }

    /// Whether data to or from `end` is held back.
    package func touchesCut(_ end: LinkEnd) -> Bool {
        self.pairs.contains { ($0.key.from == end || $0.key.to == end) && $0.value.isCut }
    }

    /// Adds the effect of a fault on the links of `targets`.
    package mutating func add(_ kind: FaultPlan.Kind, targets: [Int], nodes: [Int]) {
        let inside = targets.map { LinkEnd.node($0) }
        let outside = nodes.filter { !targets.contains($0) }.map { LinkEnd.node($0) }
        switch kind {
        case .cut(let cut):
            var others = outside
            if cut.cutsClients { others.append(.clients) }
            let flag = cut.cutsControllers ? \LinkCondition.isCut : \.isCutForBrokers
            self.change(inside, others, cut.direction) { $0[keyPath: flag] = true }
            if cut.isolatesEach { self.change(inside, inside, .both) { $0[keyPath: flag] = true } }
        case .slowLink(let latency, let bytesPerSecond):
            self.change(inside, inside + outside + [.clients], .both) { condition in
                condition.latency = max(condition.latency, latency)
                condition.bytesPerSecond = bytesPerSecond ?? condition.bytesPerSecond
            }
        case .replaceVoter: break
        case .refuse:
            self.change(inside, inside + outside + [.clients], .both) { $0.isRefused = true }
        case .kill, .powerCut, .stop, .roll, .pause, .reset, .slowDisk, .fullDisk, .failingSync, .clock, .storm, .join,
            .decommission, .slowStore, .storeDown, .hungDisk, .randomOperator:
            break
        }
    }

    private mutating func change(
        _ inside: [LinkEnd], _ others: [LinkEnd], _ direction: FaultPlan.Cut.Direction,
        _ body: (inout LinkCondition) -> Void
    ) {
        for one in inside {
            for other in others where one != other {
                if direction != .incoming { body(&self[one, other]) }
                if direction != .outgoing { body(&self[other, one]) }
            }
        }
    }
}
