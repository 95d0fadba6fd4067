package import Core
package import Metadata

/// The client id with which a broker writes to `__apus_history` and `__apus_probe`. A mirror rereads its last batch
/// with this id too, so that no account pays for the read.
///
/// Without an authorizer, every client has CLUSTER_ACTION, and often shares its listener with the brokers. The id therefore
/// ends with the incarnation id of the broker's process, which is random, and known only to readers of the metadata log.
package enum InspectionWriter {
    private static let prefix = InternalTopic.writerID + "-"

    package static func clientID(of incarnation: KafkaUUID) -> String { Self.prefix + incarnation.description }

    /// Whether a client id has this form. It is cheap enough for every request.
    package static func isClaimed(by clientID: String) -> Bool { clientID.utf8.starts(with: Self.prefix.utf8) }

    /// Whether a client id is that of a registered broker.
    package static func isProven(by clientID: String, in image: MetadataImage) -> Bool {
        guard Self.isClaimed(by: clientID), let incarnation = KafkaUUID(String(clientID.dropFirst(Self.prefix.count)))
        else { return false }
        return image.brokers.values.contains { $0.incarnationID == incarnation }
    }

    /// A client id as others may see it.
    package static func masked(_ clientID: String) -> String {
        Self.isClaimed(by: clientID) ? InternalTopic.writerID : clientID
    }
}
