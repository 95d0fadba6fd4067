/// An error while formatting directories. Equality compares only the code.
package struct StorageFormatError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        case unknownRelease
        case malformedFeature
        case unknownFeature
        case unknownFeatureLevel
        /// The quorum options contradict the configuration of the node.
        case quorumConflict
        case malformedVoters
        case alreadyFormatted
        /// The directory belongs to another cluster or node.
        case foreignDirectory
        /// A file cannot be read.
        case unreadable
        /// The bootstrap checkpoint is invalid.
        case malformedCheckpoint
        /// A file operation failed.
        case storage
    }

    package var code: Code
    /// The message for the user, with Kafka's text if there is one.
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package static func == (lhs: StorageFormatError, rhs: StorageFormatError) -> Bool { lhs.code == rhs.code }

    package var description: String { self.message }
}
