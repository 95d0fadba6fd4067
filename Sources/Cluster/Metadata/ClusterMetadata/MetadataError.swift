/// A record that is inconsistent with the state it is applied to, because of a damaged log or a bug.
///
/// Equality compares only the code.
package struct MetadataError: Error, Equatable, CustomStringConvertible {
    package enum Code: Sendable {
        case unknownBroker
        case brokerEpochMismatch
        case invalidBrokerChange
        case unknownTopic
        case duplicateTopic
        case unknownPartition
        case partitionOutOfOrder
        case invalidPartition
        case unknownAccessControlEntry
        case unknownCredential
        case unsupportedFeatureLevel
        case unexpectedTransactionRecord
    }

    package let code: Code
    package let message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package static func == (lhs: MetadataError, rhs: MetadataError) -> Bool { lhs.code == rhs.code }

    package var description: String { self.message }
}
