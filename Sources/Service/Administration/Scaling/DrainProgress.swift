import Client
import Configuration
import Controller
package import Core

/// How far the replicas of some decommissioned brokers have moved since the first sample.
package struct DrainProgress: Equatable, Sendable {
    package let brokers: Set<NodeID>
    /// The replicas that are still on the brokers, and the bytes of them that are still to be copied.
    package private(set) var replicasLeft = 0
    package private(set) var bytesLeft: Int64 = 0
    /// The most that were left at any time.
    package private(set) var replicaCount = 0
    package private(set) var byteCount: Int64 = 0
    /// Nil while nothing can move or the moves are stalled.
    package private(set) var timeLeft: Interval?
    /// Why replicas do not move.
    package private(set) var problems: [String] = []
    private var advancedAt = Interval.zero

    /// A replica takes some time to move even if it is empty.
    private static let bytesPerReplica = 65_536.0
    /// After this time, the pace so far says more than the limit.
    private static let warmUp = Interval.seconds(2)

    package init(brokers: Set<NodeID>) {
        self.brokers = brokers
    }

    package var isDone: Bool { self.replicasLeft == 0 }

    /// From 0 to 1.
    package var share: Double {
        let all = Self.work(self.byteCount, self.replicaCount)
        return all > 0 ? 1 - Self.work(self.bytesLeft, self.replicasLeft) / all : 1
    }

    private static func work(_ bytes: Int64, _ replicas: Int) -> Double {
        Double(bytes) + Double(replicas) * Self.bytesPerReplica
    }

    /// - Parameter elapsed: the time since the first sample.
    package mutating func update(_ sample: ScalingSample, elapsed: Interval) {
        let before = (share: self.share, replicas: self.replicasLeft)
        (self.replicasLeft, self.bytesLeft) = (0, 0)
        for topic in sample.load.topics {
            for partition in topic.partitions {
                for broker in partition.replicas where self.brokers.contains(broker) {
                    self.replicasLeft += 1
                    self.bytesLeft = self.bytesLeft.addingClamped(
                        partition.removing.contains(broker) ? partition.missingBytes : partition.bytes)
                }
            }
        }
        self.replicaCount = max(self.replicaCount, self.replicasLeft)
        self.byteCount = max(self.byteCount, self.bytesLeft)
        if self.share > before.share || self.replicasLeft != before.replicas { self.advancedAt = elapsed }

        let plan = sample.plan(decommissioning: self.brokers, scope: .decommissions)
        // The first sample is the only one of a status, which must not hide an obstacle.
        let isAdvancing = elapsed > .zero && elapsed - self.advancedAt < Self.warmUp
        let stalls = sample.reassignments.compactMap { name, partition, obstacle -> (TopicPartition, String)? in
            guard let obstacle, !self.brokers.isDisjoint(with: partition.replicas) else { return nil }
            return isAdvancing && obstacle.mayBeBrief ? nil : (name, obstacle.description)
        }
        self.problems = plan.obstacles(of: self.brokers) + ScalingSample.summary(of: stalls)
        if !self.isDone, self.problems.isEmpty, elapsed - self.advancedAt >= sample.configuration.stalledAfter {
            self.problems = ["the moves are stalled; 'apus balancer status' shows why"]
        }
        let atLimit = sample.duration(of: plan)
        let isPaced = elapsed >= Self.warmUp && self.share > 0
        let atPace = isPaced ? Interval.estimate(seconds: elapsed.seconds * (1 - self.share) / self.share) : .zero
        self.timeLeft = self.isDone ? .zero : self.problems.isEmpty ? max(atLimit, atPace) : nil
    }
}

extension BalancePlan {
    /// Why replicas cannot leave these brokers.
    func obstacles(of brokers: Set<NodeID>) -> [String] {
        self.obstacles.compactMap { obstacle in
            guard case .stranded(let broker, _, _, _) = obstacle, brokers.contains(broker) else { return nil }
            return obstacle.description
        }
    }
}
