package import Core
import System
import Wire

/// The persistent state of a replica in the metadata quorum: its epoch, the leader and its vote.
///
/// The file `quorum-state` has the JSON of QuorumStateData: version 0 with static voters (KIP-595), version 1 if voters
/// have directory ids (KIP-853).
package struct QuorumState: Hashable, Sendable {
    package var leaderID: NodeID
    package var leaderEpoch: LeaderEpoch
    package var votedID: NodeID
    /// The directory id of the candidate it voted for; nil in version 0.
    package var votedDirectoryID: KafkaUUID?
    /// The voters; nil in version 1, which stores them in the log.
    package var voters: [NodeID]?
    /// Whether a static voter began with an empty disk and has not caught up. Version 0 stores it as an `appliedOffset`
    /// of -1, a field that Kafka ignores.
    package var isCatchingUp = false

    package static let fileName = "quorum-state"
    private static let bytesMax = 1024 * 1024

    package init(
        leaderID: NodeID, leaderEpoch: LeaderEpoch, votedID: NodeID, votedDirectoryID: KafkaUUID? = nil,
        voters: [NodeID]?, isCatchingUp: Bool = false
    ) {
        precondition(
            (voters == nil) == (votedDirectoryID != nil), "exactly one of voters and votedDirectoryID must be set")
        self.leaderID = leaderID
        self.leaderEpoch = leaderEpoch
        self.votedID = votedID
        self.votedDirectoryID = votedDirectoryID
        self.voters = voters
        self.isCatchingUp = isCatchingUp
    }

    func encode() -> [UInt8] {
        let front = "\"leaderId\":\(self.leaderID),\"leaderEpoch\":\(self.leaderEpoch),\"votedId\":\(self.votedID)"
        if let voters = self.voters {
            let list = voters.map { "{\"voterId\":\($0)}" }.joined(separator: ",")
            let applied = "\"appliedOffset\":\(self.isCatchingUp ? -1 : 0)"
            return Array(
                "{\"clusterId\":\"\",\(front),\(applied),\"currentVoters\":[\(list)],\"data_version\":0}".utf8)
        }
        let directory = self.votedDirectoryID ?? .zero
        return Array("{\(front),\"votedDirectoryId\":\"\(directory)\",\"data_version\":1}".utf8)
    }

    /// Returns nil if the content is damaged.
    init?(_ bytes: ByteSlice) {
        guard let content = JSONValue(Array(bytes.textLines.joined().utf8)),
            let version = content["data_version"]?.integer,
            version == 0 || version == 1, let leaderID = content["leaderId"]?.int32,
            let leaderEpoch = content["leaderEpoch"]?.int32, leaderEpoch >= 0, let votedID = content["votedId"]?.int32
        else { return nil }
        self.leaderID = NodeID(leaderID)
        self.leaderEpoch = LeaderEpoch(leaderEpoch)
        self.votedID = NodeID(votedID)
        if version == 0 {
            let voters = content["currentVoters"]?.array ?? []
            let ids = voters.compactMap { $0["voterId"]?.int32 }
            guard ids.count == voters.count else { return nil }
            self.voters = ids.map { NodeID($0) }
            self.isCatchingUp = content["appliedOffset"]?.integer == -1
        } else {
            guard let directory = content["votedDirectoryId"]?.string.flatMap({ KafkaUUID($0) }) else { return nil }
            self.votedDirectoryID = directory
        }
    }

    /// The state in a directory; nil if there is none. Throws `corruptFile` if it is damaged. The replica must not
    /// participate then, because it may have voted.
    package static func read(folder: String, _ directory: LogDirectory) throws(LogError) -> QuorumState? {
        let path = "\(folder)/\(Self.fileName)"
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try directory.fileSystem.contents(of: path, maxBytes: Self.bytesMax)
        }
        let isLink = try LogError.storage { () throws(FileSystemError) in try directory.fileSystem.isLink(path) }
        if case nil = bytes, !isLink { return nil }
        guard let state = bytes.flatMap({ QuorumState($0) }) else {
            throw LogError(.corruptFile, "\(path) is not a valid quorum state")
        }
        return state
    }

    /// Replaces the state atomically. It survives a power loss when this returns. If it throws, the file has the old or
    /// the new state, and the replica must not vote.
    package func write(folder: String, _ directory: LogDirectory) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try directory.fileSystem.replaceContents(of: "\(folder)/\(Self.fileName)", with: self.encode())
        }
    }
}

extension JSONValue {
    fileprivate var int32: Int32? { self.integer.flatMap { Int32(exactly: $0) } }
}
