package import Core
package import Metadata
package import System

/// Detects when the failure of one zone would endanger partitions of this broker, and when this is no longer the case.
package struct ZoneRiskWatch: Sendable {
    /// How long changes are collected before a check, because a rolling restart causes many changes.
    package static let interval = Interval.seconds(1)

    private let localID: NodeID
    private let defaultMinInsyncReplicas: Int
    private var isEndangered = false

    /// The result of a check.
    package enum Turn: Equatable, Sendable {
        case began(ZoneRiskCensus)
        case ended
    }

    package init(localID: NodeID, defaultMinInsyncReplicas: Int) {
        self.localID = localID
        self.defaultMinInsyncReplicas = defaultMinInsyncReplicas
    }

    /// Whether a metadata change can affect the result.
    package static func isAffected(by delta: MetadataDelta) -> Bool {
        !delta.changedPartitions.isEmpty || !delta.deletedTopics.isEmpty || !delta.changedBrokers.isEmpty
            || !delta.changedConfigurations.isEmpty
    }

    package mutating func look(at image: MetadataImage) -> Turn? {
        let census = ZoneRiskCensus(
            image, leader: self.localID, defaultMinInsyncReplicas: self.defaultMinInsyncReplicas)
        let wasEndangered = self.isEndangered
        self.isEndangered = census.partitionCount > 0
        switch (wasEndangered, self.isEndangered) {
        case (false, true): return .began(census)
        case (true, false): return .ended
        case (false, false), (true, true): return nil
        }
    }
}

extension ZoneRiskWatch.Turn {
    /// Logs the result.
    package func write(to log: Logger) {
        switch self {
        case .began(let census):
            log.warn(
                "partitions would fall below min.insync.replicas if one zone failed",
                [
                    "partitions": LogValue(census.partitionCount),
                    "zones": LogValue(census.zones.joined(separator: ",")),
                    "example": LogValue(census.example.map { "\($0)" } ?? ""),
                ])
        case .ended:
            log.info("all partitions would remain available if one zone failed", [:])
        }
    }
}
