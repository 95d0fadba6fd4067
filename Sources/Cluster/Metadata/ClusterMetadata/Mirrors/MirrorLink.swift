package import Core
package import Messages
import Wire

/// A source cluster, and what this cluster copies from it.
///
/// Each link is a config of the broker -2, which no request can change. Its value is the payload in hexadecimal digits.
package struct MirrorLink: Hashable, Sendable {
    package var name: String
    /// Random. It tells links of the same name apart, and the producers of different sources.
    package var id: Int64
    /// The name of the client file in `apus.mirror.credentials.dir`.
    package var file: String
    /// Nil if the source has none, as before Kafka 0.10.1.
    package var sourceClusterID: String?
    package var state = State.active
    /// Regular expressions for whole names.
    package var topics = [".*"]
    package var excludedTopics: [String] = []
    package var groups = [".*"]
    package var copiesACLs = false
    package var copiesSchemas = false
    /// The bytes per second of each broker; nil without a limit.
    package var throttle: Int64?
    /// Of new topics; nil for the cluster's default.
    package var storage: Storage?
    package var replicationFactor: Int32?
    /// The ids of the links that this one has succeeded by a failback or a reversal, newest first.
    package var formerIDs: [Int64] = []
    /// The latest attempt to make the source a mirror of this cluster.
    package var reversal: Reversal?
    package var start = Start.beginning
    /// Whether the first topics exist. `Start.end` does not apply to later ones.
    package var hasStarted = false
    /// Regular expressions for the names with two leading underscores that may be copied.
    package var reservedTopics: [String] = []
    /// Whether it copies the configs of groups, and the start offsets of share groups.
    package var copiesQueues = false
    /// Whether it copies `FollowedConfigs.safeguards(of:)`.
    package var copiesSafeguards = false
    /// Each replacement raises it, so that a resent one cannot undo a later one that has brought back the old values.
    package var revision: Int64 = 0

    /// The raw values are stored.
    package enum State: String, CaseIterable, Sendable {
        case active, paused
        /// All its topics are promoted, and it copies nothing any more.
        case ended
        /// A failback or a reversal is making topics of this cluster its mirrors. It copies nothing yet.
        case turning
    }

    /// Where the copy of a new topic begins.
    package enum Start: Hashable, Sendable {
        case beginning, end
        case time(Timestamp)
    }

    /// A planned switch of the direction, as the cluster that takes over stores it.
    package struct Reversal: Hashable, Sendable {
        /// The id of the new link at the source.
        package var id: Int64
        /// The client file at the source that leads to this cluster.
        package var file: String
        package var phase: Phase

        /// The raw values are stored.
        package enum Phase: String, CaseIterable, Sendable {
            case switching, undoing, undone, done
        }

        package init(id: Int64, file: String, phase: Phase) {
            self.id = id
            self.file = file
            self.phase = phase
        }
    }

    /// The raw values are stored.
    package enum Storage: String, CaseIterable, Sendable {
        case local, tiered, cloud
    }

    package static let resource = ConfigResource.broker(-2)
    package static let countMax = 20
    /// Each comparison of two producers hashes them with all former ids.
    package static let formerIDsMax = 16
    static let keyPrefix = "apus.mirror.link."
    /// Precedes the stored value of an extended link.
    static let extendedPrefix = "03"

    package init(name: String, id: Int64, file: String) {
        self.name = name
        self.id = id
        self.file = file
    }

    /// Whether a text may be the name of a link or of its file. No such name leads out of a directory.
    package static func isName(_ text: String) -> Bool {
        !text.isEmpty && !text.hasPrefix(".")
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    }

    /// Whether the link has added the ACL with this id. It never removes another one.
    package func owns(_ id: KafkaUUID) -> Bool { id.high == UInt64(bitPattern: self.id) }

    /// The name of its config.
    package var key: String { Self.keyPrefix + self.name }

    /// The record that stores the link.
    package var record: ConfigRecord {
        Self.resource.record(key: self.key, value: (self.isExtended ? Self.extendedPrefix : "") + self.hexadecimal)
    }

    /// Whether a reversal has begun, and is neither done nor undone.
    package var isReversing: Bool { self.reversal?.phase == .switching || self.reversal?.phase == .undoing }

    /// Whether it turns, or relies on fields that the first stored form lacks. All nodes must then run Apus.
    package var isExtended: Bool {
        guard self.state != .ended else { return false }
        if self.state == .turning || !self.formerIDs.isEmpty || self.reversal != nil { return true }
        return self.start != .beginning || !self.reservedTopics.isEmpty || self.copiesQueues
    }

    /// The configs of a new topic that choose its storage.
    package var storageConfigs: [String: String] {
        switch self.storage {
        case nil: [:]
        case .local: [CloudConfigKey.storage: "local"]
        case .tiered: [CloudConfigKey.storage: "local", CloudConfigKey.tiering: "true"]
        case .cloud: [CloudConfigKey.storage: CloudConfigKey.cloud]
        }
    }

    /// The id that a producer of the source has in our logs. Negative ids mean none, and stay.
    package func producerID(of source: ProducerID) -> ProducerID { Self.mirrored(source, link: self.id) }

    /// Whether one id is the copy of the other, made by this link or a former one. True if both mean no producer.
    package func isSameProducer(_ one: ProducerID, _ other: ProducerID) -> Bool {
        guard one >= 0, other >= 0 else { return one < 0 && other < 0 }
        func isCopy(by link: Int64) -> Bool {
            Self.mirrored(one, link: link) == other || Self.mirrored(other, link: link) == one
        }
        return isCopy(by: self.id) || self.formerIDs.contains(where: isCopy)
    }

    private static func mirrored(_ source: ProducerID, link: Int64) -> ProducerID {
        guard source >= 0 else { return source }
        var hash = SeededRandom(seed: UInt64(bitPattern: link ^ source.rawValue))
        return .firstMirrored + Int64(hash.next() >> 2)
    }
}

extension ProducerID {
    /// The ids from here on belong to the producers of mirrored clusters. No cluster hands them out.
    package static var firstMirrored: ProducerID { ProducerID(1 << 62) }
}

extension LeaderEpoch {
    /// Marks an offset that a mirror commits for a group. Such a commit moves no offset back. The mark is stored as long as
    /// the group has no commit of its own, and consumers get `unknown` in its place.
    package static var copied: LeaderEpoch { LeaderEpoch(-16720) }
    /// Like `copied`, but moves the offset back if the group has no commit of its own.
    package static var rewound: LeaderEpoch { LeaderEpoch(-16721) }
}
