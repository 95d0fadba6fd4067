package import Core
package import Inspection

/// Objects to a finding whose subject, cause or remedy no disturbance explains.
package struct FindingJudge: Sendable {
    /// What else than a fault of a node can make it look ill. Each case includes the earlier ones.
    package enum Tolerance: Comparable, Sendable {
        /// Nothing: a finding must lead the operator to a node with a fault.
        case strict
        /// The faults of other nodes, because timeouts are short and faults overlap.
        case sideEffects
        /// Other programs, which may delay any node at any time, and fill the volume.
        case sharedHost
    }

    private let nodes: Set<NodeID>
    private let voters: Set<NodeID>
    private let tolerance: Tolerance

    /// The check `isr` counts the events of this time, and no probation of `failover` is longer.
    private static let shrinkWindow = Interval.seconds(660)
    /// The remedies of these checks are about their subject alone.
    private static let localChecks: Set = ["broker", "disk", "compaction", "descriptors", "connections", "memory"]

    package init(nodes: [NodeID], voters: [NodeID], tolerance: Tolerance) {
        self.nodes = Set(nodes)
        self.voters = Set(voters)
        self.tolerance = tolerance
    }

    /// How long a fault can cause new findings after its end. A request on a dead connection times out after 30 s.
    package var recovery: Interval { .seconds(self.tolerance == .strict ? 15 : 60) }

    /// Why a finding that fires at `time` is false; nil if it may be true, or is not about faults.
    package func objection(to seen: Observation, at time: Instant, after log: DisturbanceLog) -> String? {
        let remembers = seen.check == "isr" || seen.check == "failover"
        let unhealed = log.unhealed(at: time, recovery: remembers ? Self.shrinkWindow : self.recovery)
            .filter { self.tolerance > .strict || !$0.kind.isEffect }
        let named = Self.nodes(in: seen.cause).union(Self.nodes(in: seen.remedy))
        let finding = "\(seen.check) of \(seen.subject): \(seen.value). \(seen.cause) \(seen.remedy)"
        if Self.localChecks.contains(seen.check), !named.isSubset(of: Self.nodes(in: seen.subject)) {
            return "the cause or remedy names another node in \(finding)"
        }
        guard !self.isExplained(seen, by: unhealed) else { return nil }
        let truth = Set(unhealed.map { "\($0.kind) \($0.nodes.sorted())" }).sorted().joined(separator: ", ")
        return "no fault explains \(finding) The faults: \(truth.isEmpty ? "none" : truth)"
    }

    private func isExplained(_ seen: Observation, by unhealed: [Disturbance]) -> Bool {
        func hit(by kinds: Disturbance.Kind...) -> Set<NodeID> {
            Set(unhealed.filter { kinds.contains($0.kind) }.flatMap(\.nodes))
        }
        let subject = Self.nodes(in: seen.subject)
        let blamed = subject.union(Self.nodes(in: seen.remedy))
        // A node ends when its last disk fails, and hands its partitions over when it has lost the store.
        let ill = hit(by: .stopped, .impaired, .fullDisk, .failingDisk, .store, .fenced)
        let isShared = self.tolerance == .sharedHost
        let spreads = self.tolerance > .strict
        let hasDelays = spreads && !hit(by: .impaired, .store).isEmpty
        switch seen.check {
        case "broker" where seen.severity == .critical:
            // Without its heartbeats, the quorum fences a broker that runs. Samples of real processes can miss that.
            let isQuorumImpaired = 2 * hit(by: .impaired).intersection(self.voters).count >= self.voters.count
            return subject.isSubset(of: ill) || isShared && isQuorumImpaired
        case "broker", "failover":
            return subject.isSubset(of: ill) || hasDelays || isShared
        case "partitions", "isr":
            return subject.isEmpty || !blamed.isDisjoint(with: ill) || subject.isSubset(of: hit(by: .outOfSync))
                || isShared && (hasDelays || seen.severity == .warning)
        case "quorum" where !blamed.isEmpty:
            // A new leader knows nothing of a voter until it fetches, and measures with its wall clock.
            return blamed.isSubset(of: ill) || isShared
                || spreads && !self.voters.isDisjoint(with: ill.union(hit(by: .wrongClock)))
        case "quorum", "inspection":
            return !ill.isEmpty || isShared || spreads && !unhealed.isEmpty
        case "probe" where seen.remedy.contains("followers") && !hit(by: .impaired).isEmpty:
            return true
        case "probe":
            // A change of a leader is enough to slow a probe down.
            return !(subject.isEmpty ? self.nodes : blamed).isDisjoint(with: ill) || isShared
                || spreads && (seen.severity == .warning || !unhealed.isEmpty)
        case "disk" where seen.remedy.contains("replace the disk") && !seen.remedy.contains("space"):
            return subject.isSubset(of: hit(by: .failingDisk))
        case "disk" where seen.value.contains("was full"):
            return subject.isSubset(of: hit(by: .fullDisk))
        case "disk" where seen.value.contains("has failed"):
            return subject.isSubset(of: hit(by: .fullDisk, .failingDisk))
        case "disk":
            return subject.isSubset(of: hit(by: .fullDisk, .impaired)) || isShared
        case "clock":
            // The cluster takes the time of a majority for the right one.
            return !blamed.isDisjoint(with: hit(by: .wrongClock)) || 2 * hit(by: .wrongClock).count > self.nodes.count
        case "store" where seen.subject.hasPrefix("consistency tests"):
            return !ill.isEmpty || isShared
        case "store":
            return !hit(by: .store).isEmpty || hasDelays || isShared
        default:
            return true
        }
    }

    /// The nodes in phrases such as `Broker 2`, `voters 1, 2 and 3` and `decommission 2`.
    private static func nodes(in text: String) -> Set<NodeID> {
        let words = text.lowercased().split(separator: " ").map { $0.last?.isPunctuation == true ? $0.dropLast() : $0 }
        var nodes: Set<NodeID> = []
        var isInList = false
        for (word, next) in zip(words, words.dropFirst() + [""]) {
            if let id = Int32(word) {
                if isInList, next != "more" { nodes.insert(NodeID(id)) }
            } else if word != "and" {
                isInList = ["broker", "brokers", "controller", "voter", "voters", "decommission"].contains(word)
            }
        }
        return nodes
    }
}
