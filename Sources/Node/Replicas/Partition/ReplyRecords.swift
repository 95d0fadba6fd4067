package import Core
package import Log
import Wire

/// The records for one partition of a fetch response.
package enum ReplyRecords: Sendable {
    case none
    /// A region of a log, in its file or in memory.
    case file(FileRegion)
    /// A region of a log's file that a thread that may block must check before anyone gets it.
    case unchecked(FileRegion)
    /// Bytes that were created for this client.
    case bytes(ByteSlice)
    /// The records must first be located or converted by a thread that may block.
    indirect case pending(PendingRecords)

    /// The size in the response. For pending records this is an estimate.
    package var count: Int {
        switch self {
        case .none: 0
        case .file(let region), .unchecked(let region): region.count
        case .bytes(let bytes): bytes.count
        case .pending(let records): records.bytesMax
        }
    }

    /// Whether `count` is only an estimate.
    package var isPending: Bool { if case .pending = self { true } else { false } }

    /// Whether `FetchReply.findRecords` must be called before the records can be used.
    package var isUnfinished: Bool {
        switch self {
        case .none, .file, .bytes: false
        case .unchecked, .pending: true
        }
    }

    /// Whether a loop cannot send the records without the help of another thread.
    package var needsDisk: Bool {
        switch self {
        case .none, .bytes: false
        case .file(let region): !region.owner.isInMemory
        case .unchecked, .pending: true
        }
    }
}

/// Records that require disk access or too much work for a data loop.
package enum PendingRecords: Sendable {
    /// Their position is unknown until a file is opened or read.
    case search(DeferredRead)
    /// The client supports only an older message format. The stored records have `storedBytes` bytes.
    case conversion(RecordConversion, storedBytes: Int)

    package var bytesMax: Int {
        switch self {
        case .search(let read): read.bytesMax
        case .conversion(let conversion, let storedBytes): min(storedBytes, conversion.reader.bytesMax)
        }
    }
}
