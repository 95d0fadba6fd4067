import Assembly
package import Core
import Metadata

/// Several faults in an order that is dangerous. With independent faults it would occur once in many thousand seeds.
/// The affected nodes are selected when the sequence starts.
package struct FaultSequence: Hashable, Sendable {
    package enum Kind: String, CaseIterable, Hashable, Sendable {
        /// A follower has caught up and was proposed for the ISR. It loses power and is back before the proposal
        /// arrives at the controller (KIP-903).
        case relapse
        /// The proposal that returns a follower to the ISR is sent twice. The first one arrives after the follower has
        /// fallen behind again.
        case echo
    }

    /// The affected nodes: a partition leader, one of its followers, and the active controller.
    package struct Cast: Hashable, Sendable {
        package var leader: NodeID
        package var follower: NodeID
        package var controller: NodeID

        package init(leader: NodeID, follower: NodeID, controller: NodeID) {
            self.leader = leader
            self.follower = follower
            self.controller = controller
        }
    }

    package var kind: Kind
    /// The seed for the durations.
    package var seed: UInt64

    package init(kind: Kind, seed: UInt64) {
        self.kind = kind
        self.seed = seed
    }

    /// The faults with their times since the start of the sequence.
    package func steps(_ cast: Cast) -> [FaultStep] {
        var random = SeededRandom(seed: self.seed)
        return switch self.kind {
        case .relapse: Self.relapse(cast, &random)
        case .echo: Self.echo(cast, &random)
        }
    }

    private static func relapse(_ cast: Cast, _ random: inout SeededRandom) -> [FaultStep] {
        // The leader must notice that the follower has caught up before its connection to the controller is cut.
        let met = Int64.random(in: 200...600, using: &random)
        let unheard = met - Int64.random(in: 1...30, using: &random)
        // Retransmission intervals double, so a blocked message arrives about as long after the cut as the cut has lasted.
        let relapse = met + Int64.random(in: 50...900, using: &random)
        let arrival = relapse + Int64.random(in: 50...600, using: &random)
        let apart = arrival - relapse + Int64.random(in: 500...2500, using: &random)
        return [
            self.step(.kill(cast.follower), at: 0, lasting: Int64.random(in: 20...60, using: &random)),
            self.step(.cut(cast.leader, cast.follower), at: 0, lasting: met),
            self.step(.cutOneWay(cast.leader, cast.controller), at: unheard, lasting: arrival - unheard),
            self.step(.reboot(cast.follower), at: relapse, lasting: Int64.random(in: 5...40, using: &random)),
            self.step(.cut(cast.leader, cast.follower), at: relapse, lasting: apart),
        ]
    }

    private static func echo(_ cast: Cast, _ random: inout SeededRandom) -> [FaultStep] {
        let met = Int64.random(in: 200...600, using: &random)
        let unheard = met - Int64.random(in: 1...30, using: &random)
        let reset = met + Int64.random(in: 50...900, using: &random)
        let behind = reset + Int64.random(in: 50...500, using: &random)
        let echo = reset + (Int64(1000) << Int64.random(in: 0...4, using: &random))
        return [
            self.step(.kill(cast.follower), at: 0, lasting: Int64.random(in: 20...60, using: &random)),
            self.step(.cut(cast.leader, cast.follower), at: 0, lasting: met),
            self.step(.cutOneWay(cast.leader, cast.controller), at: unheard, lasting: reset - unheard + 10),
            self.step(.breakConnections(cast.leader, .late), at: reset, lasting: echo - reset),
            self.step(.cut(cast.leader, cast.follower), at: behind, lasting: echo - behind + 500),
        ]
    }

    /// All times are in milliseconds.
    private static func step(_ fault: Fault, at time: Int64, lasting: Int64) -> FaultStep {
        FaultStep(time: .milliseconds(time), fault: fault, lasting: .milliseconds(max(1, lasting)))
    }
}

extension FaultSchedule {
    /// Adds sequences of one kind, in one seed of four, in addition to the other faults or instead of them. They are
    /// drawn from their own branch, so that other seeds do not change.
    package mutating func addSequences(_ tree: RandomTree, shape: ClusterShape, duration: Interval) {
        var random = tree.generator
        guard Int.random(in: 0..<4, using: &random) == 0 else { return }
        if Int.random(in: 0..<3, using: &random) > 0 { self.steps.removeAll() }
        let mayBlackOut = shape.flushesEachRecord || shape.controllers.contains { !$0.isBroker }
        let blackout = mayBlackOut && Bool.random(using: &random)
        let kind = FaultSequence.Kind.allCases[Int.random(in: FaultSequence.Kind.allCases.indices, using: &random)]
        let pause = Int64(100) << Int64.random(in: 0...5, using: &random)
        var time: Int64 = 0
        while time < duration.milliseconds {
            time += Int64.random(in: 1...(2 * pause), using: &random)
            let lasting = Int64.random(in: 20...500, using: &random)
            var fault: Fault
            var length = lasting
            if blackout {
                let node = shape.nodes[Int.random(in: shape.nodes.indices, using: &random)].id
                fault = .losePowerEverywhereWithinWrite(node, operations: 1 << Int.random(in: 0...6, using: &random))
            } else {
                let sequence = FaultSequence(kind: kind, seed: UInt64.random(in: 0...UInt64.max, using: &random))
                fault = .sequence(sequence)
                let parts = sequence.steps(FaultSequence.Cast(leader: 1, follower: 2, controller: 3))
                length = parts.map { ($0.time + $0.lasting).milliseconds }.max() ?? 0
            }
            self.steps.append(
                FaultStep(time: .milliseconds(time), fault: fault, lasting: .milliseconds(lasting)))
            time += length
        }
    }
}

extension FaultSequence.Cast {
    /// Selects the nodes: a partition leader that is not the active controller, and a follower of it that is neither.
    static func choose(in cluster: SimulatedCluster, _ random: inout SeededRandom) -> FaultSequence.Cast? {
        guard let controller = cluster.activeController, let image = controller.node?.controllerImage else {
            return nil
        }
        var casts: [FaultSequence.Cast] = []
        for topic in image.topicIDs.sortedKeys() {
            for partition in image.topic(named: topic)?.partitions ?? []
            where partition.hasLeader && partition.leader != controller.id {
                for follower in partition.replicas where follower != controller.id && follower != partition.leader {
                    casts.append(
                        FaultSequence.Cast(leader: partition.leader, follower: follower, controller: controller.id))
                }
            }
        }
        return casts.randomElement(using: &random)
    }
}
