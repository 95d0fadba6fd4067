package import Client
import Configuration
package import Controller
package import Core

/// What the balancer is doing, as far as a client can tell.
package struct BalancerStatus: Sendable {
    package var sample: ScalingSample
    /// All reassignments, also those of operators.
    package var running: [Running] = []
    /// What the balancer will do in its mode. It does not include the rebuilding of brokers that turn out to be dead.
    package var waiting: BalancePlan

    package struct Running: Equatable, Sendable {
        package var partition: TopicPartition
        package var adding: [NodeID]
        package var removing: [NodeID]
        package var bytes: Int64
        package var missingBytes: Int64
        /// Why it cannot end; nil if it can.
        package var stall: String?
        /// Whether `stall` may only be the first moment of the move, because no earlier sample has shown it.
        var isStallNew = false
    }

    /// - Parameter earlier: a sample from `elapsed` before, which shows how fast the moving partitions grow.
    package init(_ sample: ScalingSample, earlier: ScalingSample? = nil, elapsed: Interval = .zero) {
        self.sample = sample
        let scope: BalancePlan.Scope =
            switch sample.configuration.mode {
            case .off: .decommissions
            case .membership: sample.pending.isEmpty ? .departures : .newMembership
            case .continuous: .imbalance
            }
        self.waiting = sample.plan(scope: scope)
        self.running = Self.running(in: sample)
        let before = Dictionary(
            (earlier.map(Self.running) ?? []).map { ($0.partition, $0) }, uniquingKeysWith: { first, _ in first })
        for (index, move) in self.running.enumerated() where before[move.partition]?.stall == move.stall {
            self.running[index].isStallNew = false
        }
        var growth: [NodeID: Double] = [:]
        for move in self.running {
            let bytes = max(0, move.bytes - (before[move.partition]?.bytes ?? move.bytes))
            for broker in move.adding { growth[broker, default: 0] += Double(bytes) }
        }
        guard sample.configuration.mode != .off || !sample.decommissioned.isEmpty, elapsed > .zero else { return }
        let limit = Double(sample.configuration.bytesPerSecond) * elapsed.seconds
        for (index, move) in self.running.enumerated() where move.stall == nil && move.missingBytes > 0 {
            guard let broker = move.adding.first(where: { growth[$0, default: 0] >= limit }) else { continue }
            self.running[index].stall =
                "producers write faster than broker \(broker) may copy; raise apus.balancer.bytes.per.second"
        }
    }

    /// Asks the cluster. If replicas are moving, it asks again after `period` to find those that cannot catch up.
    package static func take(_ admin: Admin, period: Interval) async throws(ClientError) -> BalancerStatus {
        let first = try await ScalingSample.take(admin)
        let start = admin.cluster.now
        guard period > .zero, !Self.running(in: first).isEmpty else { return BalancerStatus(first) }
        try await admin.cluster.pause(for: period)
        let second = try await ScalingSample.take(admin)
        return BalancerStatus(second, earlier: first, elapsed: admin.cluster.now - start)
    }

    private static func running(in sample: ScalingSample) -> [Running] {
        sample.reassignments.map { name, partition, obstacle in
            Running(
                partition: name, adding: partition.adding, removing: partition.removing, bytes: partition.bytes,
                missingBytes: partition.missingBytes, stall: obstacle?.description,
                isStallNew: obstacle?.mayBeBrief == true)
        }
    }

    /// What the running and the waiting moves still have to copy.
    package var remainingBytes: Int64 { self.running.reduce(self.waiting.bytes) { $0.addingClamped($1.missingBytes) } }

    /// How long the moves take if nothing holds them up.
    package var timeLeft: Interval { self.sample.duration(of: self.waiting) }

    /// Whether a move is stalled, or replicas cannot leave a broker.
    package var isHeldUp: Bool {
        !self.stalls.isEmpty || !self.waiting.obstacles(of: Set(self.sample.load.brokers.map(\.id))).isEmpty
    }

    private var stalls: [(partition: TopicPartition, cause: String)] {
        self.running.filter { !$0.isStallNew }.compactMap { move in move.stall.map { (move.partition, $0) } }
    }

    /// What holds up running moves, and what keeps the plan from its goals.
    package var obstacles: [String] {
        ScalingSample.summary(of: self.stalls) + self.waiting.obstacles.map(\.description)
    }

    /// Whether nothing moves or waits to move.
    package var isIdle: Bool { self.running.isEmpty && self.waiting.isEmpty }
}
