package import Core

/// An invalid batch, or one that cannot be created. Equality compares only the code.
package struct RecordError: Error, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable, CaseIterable {
        /// The length, magic or checksum is wrong: the data is damaged.
        case corruptBatch
        /// The data is not damaged but breaks a rule.
        case invalidRecord
        /// A timestamp is too far from the broker's time, or has the type LogAppendTime.
        case invalidTimestamp
        /// The batch or a record is larger than the topic allows.
        case messageTooLarge
        /// The codec is invalid or not allowed in this version of the request.
        case unsupportedCompression
        /// The compressed data is invalid.
        case invalidCompression
        /// The decompressed records exceed the limit.
        case decompressedTooLarge
        /// The broker cannot tell yet whether the schema of a record is registered.
        case unverified
    }

    /// A rejected record (KIP-467).
    package struct Rejection: Hashable, Sendable {
        /// The index of the record in the batch.
        package var index: Int32
        package var message: String

        package init(index: Int32, message: String) {
            self.index = index
            self.message = message
        }
    }

    package var code: Code
    /// The message for the user.
    package var message: String
    /// The rejected records in ascending order, at most `rejectionCountMax`; empty if the whole batch was rejected.
    package var rejections: [Rejection]

    /// Limits the size of the response to an invalid batch.
    package static let rejectionCountMax = 1000

    package init(_ code: Code, _ message: String, rejections: [Rejection] = []) {
        self.code = code
        self.message = message
        self.rejections = rejections
    }

    package var description: String { "\(self.code): \(self.message)" }
}

extension RecordError: Hashable {
    package static func == (lhs: RecordError, rhs: RecordError) -> Bool { lhs.code == rhs.code }

    package func hash(into hasher: inout Hasher) { hasher.combine(self.code) }
}

extension RecordError.Code {
    /// The error code for the producer.
    package var errorCode: ErrorCode {
        switch self {
        case .corruptBatch: .corruptMessage
        case .invalidRecord, .invalidCompression: .invalidRecord
        case .invalidTimestamp: .invalidTimestamp
        case .messageTooLarge, .decompressedTooLarge: .messageTooLarge
        // Every client retries this error, and knows that nothing was appended.
        case .unverified: .notEnoughReplicas
        case .unsupportedCompression: .unsupportedCompressionType
        }
    }
}
