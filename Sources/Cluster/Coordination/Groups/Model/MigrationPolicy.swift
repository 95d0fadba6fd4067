import Core
import Messages
import Metadata
import Wire

/// `group.consumer.migration.policy`: which groups can be converted while they have members. Empty groups can always be
/// converted.
package enum MigrationPolicy: String, Sendable {
    case disabled
    /// Classic groups can be converted to consumer groups.
    case upgrade
    /// Consumer groups can be converted to classic groups.
    case downgrade
    case bidirectional

    var allowsUpgrade: Bool { self == .upgrade || self == .bidirectional }

    var allowsDowngrade: Bool { self == .downgrade || self == .bidirectional }
}
