import ApusCore
package import KafkaPrimitives
import KafkaRecords
package import LogStorage
import Replication

/// The records for one partition of a fetch response.
package enum ReplyRecords: Sendable {
    case none
    /// A region of a log, in its file or in memory.
    case file(FileRegion)
    /// Bytes that were created for this client.
    case bytes(ByteSlice)
    /// The records must first be located or converted by a thread that may block.
    indirect case pending(PendingRecords)

    /// The size in the response. For pending records this is an estimate.
    package var count: Int {
        switch self {
        case .none: 0
        case .file(let region): region.count
        case .bytes(let bytes): bytes.count
        case .pending(let records): records.bytesMax
        }
    }

    /// Whether `count` is only an estimate.
    package var isPending: Bool { if case .pending = self { true } else { false } }

    /// Whether a loop cannot send the records without the help of another thread.
    package var needsDisk: Bool {
        switch self {
        case .none, .bytes: false
        case .file(let region): !region.owner.isInMemory
        case .pending: true
        }
    }
}

/// The records that a read or a conversion has found for a response.
package struct FoundRecords: Sendable {
    let records: ReplyRecords
    /// See `FetchReply.abortedTransactions`.
    let abortedTransactions: [AbortedTransaction]?
    /// See `FetchReply.availableBytes`; nil if it is already known.
    let availableBytes: Int?
    /// See `FetchReply.stored`; nil for converted records.
    let position: LogPosition?

    /// Leaves out the front of a first batch. Clients take it for a record that they can never fetch, and fail or skip it.
    init(_ read: LogRead) {
        if let region = read.region, !read.isFirstBatchIncomplete {
            self.records = .file(region)
        } else {
            self.records = .none
        }
        self.abortedTransactions = read.isFirstBatchIncomplete ? nil : read.abortedTransactions
        self.availableBytes = read.availableBytes
        self.position = read.position
    }

    init(converted bytes: ByteSlice) {
        self.records = .bytes(bytes)
        self.abortedTransactions = nil
        self.availableBytes = nil
        self.position = nil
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

    /// Locates or converts the records. Must not be called on a data loop. The error is returned to the client.
    package func perform() -> Result<FoundRecords, RecordsUnavailable> {
        switch self {
        case .search(let read):
            do {
                return .success(FoundRecords(try read.perform()))
            } catch {
                return .failure(RecordsUnavailable(code: LogErrorCodes.code(of: error)))
            }
        case .conversion(let conversion, _):
            return conversion.perform().map { FoundRecords(converted: $0) }
        }
    }
}
