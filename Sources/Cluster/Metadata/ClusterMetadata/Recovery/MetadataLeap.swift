package import Core

/// Raises the counters of metadata that may lack its latest records, as after a restore or the recovery of a quorum.
///
/// Logs and stored objects may have values that only the lost records explain, so each counter leaps far beyond them.
package enum MetadataLeap {
    /// For the metadata offset.
    package static let offsets: Int64 = 1 << 40
    /// For the epochs of the quorum and of leaders.
    package static let epochs: Int32 = 100_000
    /// For the producer ids. The clocks of the old cluster may have been an hour ahead.
    package static let producerIDs: Int64 = 1 << 32

    package static func raised(_ offset: Offset) -> Offset {
        Offset(min(offset.rawValue.addingClamped(Self.offsets), .max - Self.offsets))
    }

    /// Whether a metadata log that ends at `own` is from before a leap that `other` has made.
    package static func separates(_ own: Offset, from other: Offset) -> Bool {
        own > 0 && other > own && other.rawValue - own.rawValue >= Self.offsets / 2
    }

    /// Nil if the epoch is negative, or would leave no room for later elections.
    package static func raised(_ epoch: LeaderEpoch) -> LeaderEpoch? {
        (0..<Int32.max - 2 * Self.epochs).contains(epoch.rawValue) ? epoch + Self.epochs : nil
    }

    /// The producer id for a time, in a metadata log at `offset`. Each leap has put the ids ahead of the clock. They keep that
    /// lead, or they would not follow the clock until it has caught up.
    package static func producerIDMin(at time: Timestamp, offset: Offset) -> ProducerID {
        let milliseconds: Int64 = min(max(time.rawValue, 0), 1 << 43)
        let leapCount: Int64 = min(max(offset.rawValue, 0) / Self.offsets, 1 << 15)
        return ProducerID(milliseconds * 1000 + leapCount * Self.producerIDs)
    }

    package static func raised(_ id: ProducerID) -> ProducerID {
        ProducerID(id.rawValue.addingClamped(Self.producerIDs))
    }
}
