package import Core
package import Messages
import Wire

/// How far the schema registry had come with its last new id. A log that ends earlier has lost changes, also if no election
/// shows that, as when older copies of all its replicas were put back.
///
/// It is a config beside the loss reports, which earlier releases keep without reading it. Its value is the payload in
/// hexadecimal digits, so it begins with its version. It is written just after the change, so a crash can leave an older one.
package struct RegistryMark: Equatable, Sendable {
    /// It rises after each loss, when offsets are used again.
    package var floorID: Int32
    package var endOffset: Offset
    /// No context has used a higher id.
    package var highestID: Int32

    package static let key = "apus.schemas.mark"
    /// A config beside the mark, set for good when a mirror is deleted: its records stay, and the registry may start later.
    /// Its value is its version.
    package static let mirroredKey = "apus.schemas.mirrored"

    package init(floorID: Int32, endOffset: Offset, highestID: Int32) {
        (self.floorID, self.endOffset, self.highestID) = (floorID, endOffset, highestID)
    }

    /// The record that stores the mark.
    package var record: ConfigRecord { LossReportStore.resource.record(key: Self.key, value: self.hexadecimal) }

    /// Whether it is of a later state of the registry.
    package func isBeyond(_ other: RegistryMark) -> Bool {
        (self.floorID, self.endOffset) > (other.floorID, other.endOffset)
    }
}
