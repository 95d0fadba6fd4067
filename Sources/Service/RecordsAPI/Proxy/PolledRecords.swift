import Core

/// The records that a poll has gathered for its response, and the limits at which the poll ends.
package struct PolledRecords: Sendable {
    private(set) var records: [Record] = []
    /// What is left of `max_bytes`. It is negative after a first record that exceeds the limit.
    private(set) var bytesLeft: Int
    /// What is missing to `fetch.min.bytes`.
    private var bytesMissing: Int
    private var hasRefused = false
    /// At least the size of the response.
    private(set) var responseSize = 0

    /// A record as the response has it.
    package struct Record: Sendable {
        let topic: String
        let partition: PartitionIndex
        let offset: Offset
        /// JSON.
        let key: [UInt8]
        let value: [UInt8]
    }

    /// A fetch returns once it has this many records.
    private static let countMax = 10_000

    /// The maximum overrides the minimum.
    package init(bytesMin: Int, bytesMax: Int) {
        precondition(bytesMax > 0)
        self.bytesMissing = bytesMin
        self.bytesLeft = bytesMax
    }

    var countLeft: Int { Self.countMax - self.records.count }

    var isFull: Bool { self.hasRefused || self.bytesLeft <= 0 || self.countLeft == 0 }

    /// Whether the poll should respond without waiting for further records.
    package var isEnough: Bool { self.isFull || (!self.records.isEmpty && self.bytesMissing <= 0) }

    /// Returns false if the record does not fit. The first record always fits.
    ///
    /// - Parameter storedSize: of the key and the value in the log.
    package mutating func append(_ record: Record, storedSize: Int) -> Bool {
        precondition(!self.isFull)
        let size = record.key.count + record.value.count
        guard size <= self.bytesLeft || self.records.isEmpty else {
            self.hasRefused = true
            return false
        }
        self.records.append(record)
        self.bytesLeft -= size
        self.bytesMissing -= max(storedSize, 1)
        self.responseSize += size + record.topic.utf8.count + 100
        return true
    }
}
