package import Configuration
package import Core

/// How the initial voters of the quorum are determined.
package enum QuorumChoice: Hashable, Sendable {
    /// By `controller.quorum.voters`.
    case fixed
    /// `--standalone`: this node is the only voter.
    case standalone
    /// `--initial-controllers`: these voters.
    case voters([InitialVoter])
    /// `--no-initial-controllers`: other nodes have them.
    case none

    /// - Throws: `quorumConflict` with Kafka's message if the choice is invalid for the node.
    package func check(_ configuration: BrokerConfiguration, kraftLevel: Int16?) throws(StorageFormatError) {
        let isController = configuration.roles.contains(.controller)
        let isFixed = !configuration.quorum.voters.isEmpty
        if isFixed, kraftLevel == 1 {
            throw StorageFormatError(
                .quorumConflict,
                "Cannot set kraft.version to 1 unless controller.quorum.voters is empty and one of the flags "
                    + "--standalone, --initial-controllers, or --no-initial-controllers is used. For dynamic "
                    + "controllers support, try using one of --standalone, --initial-controllers, or "
                    + "--no-initial-controllers and removing controller.quorum.voters.")
        }
        switch self {
        case .fixed:
            if isController, !isFixed {
                throw StorageFormatError(
                    .quorumConflict,
                    "Because controller.quorum.voters is not set on this controller, you must specify one of the "
                        + "following: --standalone, --initial-controllers, or --no-initial-controllers.")
            }
        case .standalone, .voters:
            if isFixed {
                throw StorageFormatError(
                    .quorumConflict,
                    "You cannot specify controller.quorum.voters and format the node with --initial-controllers or "
                        + "--standalone. If you want to use dynamic quorum, please remove controller.quorum.voters "
                        + "and specify controller.quorum.bootstrap.servers instead.")
            }
            if self == .standalone, !isController {
                throw StorageFormatError(.quorumConflict, "You can only use --standalone on a controller.")
            }
            if kraftLevel == 0 {
                throw StorageFormatError(
                    .quorumConflict, "A dynamic quorum requires kraft.version 1.")
            }
        case .none:
            break
        }
    }
}

/// An initial voter of a dynamic quorum: `id@host:port:directory` (KIP-853).
package struct InitialVoter: Hashable, Sendable {
    package var id: NodeID
    package var endpoint: HostPort
    package var directoryID: KafkaUUID

    package init(id: NodeID, endpoint: HostPort, directoryID: KafkaUUID) {
        self.id = id
        self.endpoint = endpoint
        self.directoryID = directoryID
    }

    /// Parses comma-separated entries.
    ///
    /// - Throws: `malformedVoters` if an entry is invalid or an id occurs twice.
    package static func list(_ text: String) throws(StorageFormatError) -> [InitialVoter] {
        var voters: [InitialVoter] = []
        for entry in text.split(separator: ",") {
            let trimmed = String(entry.filter { $0 != " " })
            guard let colon = trimmed.lastIndex(of: ":"), let voter = QuorumVoter(String(trimmed[..<colon])),
                let directoryID = KafkaUUID(String(trimmed[trimmed.index(after: colon)...]))
            else {
                throw StorageFormatError(
                    .malformedVoters, "'\(trimmed)' is not in the format id@host:port:directory")
            }
            guard !voters.contains(where: { $0.id == voter.id }) else {
                throw StorageFormatError(.malformedVoters, "voter \(voter.id) occurs twice")
            }
            voters.append(InitialVoter(id: voter.id, endpoint: voter.endpoint, directoryID: directoryID))
        }
        guard !voters.isEmpty else { throw StorageFormatError(.malformedVoters, "no voters were specified") }
        return voters
    }
}
