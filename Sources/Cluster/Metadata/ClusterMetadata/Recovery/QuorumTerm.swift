package import Core
package import Messages
import Wire

/// The time of one active controller. A copy of the controllers' disks uses offsets and epochs again, but not the id of a term.
///
/// Each term is a config beside the `QuorumLineage`, so snapshots keep it, and Kafka and earlier releases ignore it.
package struct QuorumTerm: Hashable, Sendable {
    /// It counts the terms from 1.
    package var number: Int64
    /// Random.
    package var id: Int64
    package var previousID: Int64
    /// The last offset of the metadata that the term has inherited.
    package var previousEnd: Offset

    /// The metadata keeps so many terms, which take less than a megabyte of a snapshot.
    package static let countMax: Int64 = 10_000
    static let keyPrefix = "apus.quorum.term."

    static func key(_ number: Int64) -> String { "\(Self.keyPrefix)\(number)" }
}

extension QuorumTerm {
    /// Nil for all other records.
    package init?(record: MetadataRecord) {
        guard case .config(let config) = record, config.resourceName == QuorumLineage.resource.name,
            config.name.hasPrefix(Self.keyPrefix), let value = config.value
        else { return nil }
        self.init(hexadecimal: value)
    }
}
