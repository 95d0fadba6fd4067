import Glibc
package import System

/// An error of a log. Equality compares only the code.
///
/// After `storage` or `unavailable`, the log rejects all changes until it is opened again, because the contents of its
/// files are unknown. Other errors leave the log unchanged.
package struct LogError: Error, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// The offset is below the log start offset or above the log end offset.
        case offsetOutOfRange
        /// The offset is below the local start offset, so only the object store has it.
        case offsetMoved
        /// The offsets of the batches do not continue the log.
        case offsetsOutOfOrder
        /// The length, format or checksum of a batch is wrong.
        case corruptBatch
        /// The batch is larger than a segment can be.
        case batchTooLarge
        /// The contents of a file are invalid.
        case corruptFile
        /// Another process uses the directory.
        case locked
        /// A file operation failed; see `cause`.
        case storage
        /// An earlier file operation failed.
        case unavailable
    }

    package var code: Code
    package var message: String
    /// The failed operation, where `code` is `storage`, `corruptFile` or `locked`.
    package var cause: FileSystemError?

    package init(_ code: Code, _ message: String, cause: FileSystemError? = nil) {
        self.code = code
        self.message = message
        self.cause = cause
    }

    package init(_ cause: FileSystemError) {
        self.init(.storage, cause.description, cause: cause)
    }

    package var description: String { "\(self.code): \(self.message)" }
}

extension LogError: Hashable {
    package static func == (lhs: LogError, rhs: LogError) -> Bool { lhs.code == rhs.code }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(self.code)
    }

    /// Runs `body` and converts file system errors to `storage`.
    static func storage<Result: ~Copyable>(
        _ body: () throws(FileSystemError) -> Result
    ) throws(LogError) -> Result {
        do throws(FileSystemError) {
            return try body()
        } catch {
            throw LogError(error)
        }
    }
}

extension LogError {
    /// Whether the disk is full.
    package var isDiskFull: Bool { self.cause?.errno == ENOSPC || self.cause?.errno == EDQUOT }
}
