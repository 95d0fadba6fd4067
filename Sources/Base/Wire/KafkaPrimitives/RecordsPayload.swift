// Fields of messages are byte slices and file regions, so every user of this module needs these types.
@_exported public import Core

/// The value of a `records` field: null, bytes in memory, or a part of a file.
///
/// Decoding returns only `null` and `bytes`.
public enum RecordsPayload: Sendable, Equatable {
    case null
    case bytes(ByteSlice)
    case file(FileRegion)

    /// The length in bytes; 0 for null.
    public var count: Int {
        switch self {
        case .null: 0
        case .bytes(let slice): slice.count
        case .file(let region): region.count
        }
    }
}
