package import Core

/// Something that the opening or the restart of a log removes, renames or misses. It is reported before any file changes.
package struct RecoveryNotice: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        case removesRecords = "recovery removes records"
        case setsRecordsAside = "recovery removes records from the log and sets their files aside"
        case missesRecords = "records are missing from the log"
        case setsEntryAside = "setting aside an entry of a partition directory"
        case forgetsProducers = "the log forgets producers, so their retries may be stored twice"
        case restoresSnapshot = "restoring the first producer snapshot from its spare"
        case showsDeletedRecords = "deleted records are visible again"
        case rebuildsIndexes = "rebuilding the indexes of a segment"
        case removesFiles = "removing files of a partition directory"
        case ignoresEntries = "ignoring unknown entries of a partition directory"

        /// False for what is normal after a crash or harmless.
        package var isWarning: Bool {
            switch self {
            case .removesRecords, .setsRecordsAside, .missesRecords, .setsEntryAside: true
            case .forgetsProducers, .restoresSnapshot, .showsDeletedRecords: true
            case .rebuildsIndexes, .removesFiles, .ignoresEntries: false
            }
        }
    }

    package var kind: Kind
    /// The entries of the partition directory that are affected.
    package var names: [String]
    package var cause: String
    /// The offsets of the affected records, both inclusive. Damage can hide the last one.
    package var firstOffset: Offset?
    package var lastOffset: Offset?
    /// The size of the affected records.
    package var byteCount: Int?

    package init(
        _ kind: Kind, _ names: [String], cause: String, firstOffset: Offset? = nil, lastOffset: Offset? = nil,
        byteCount: Int? = nil
    ) {
        self.kind = kind
        self.names = names
        self.cause = cause
        self.firstOffset = firstOffset
        self.lastOffset = lastOffset
        self.byteCount = byteCount
    }
}
