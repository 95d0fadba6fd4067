package import Core
package import Metadata
package import Wire

/// A record of `__apus_management`.
///
/// The key is version 0, the kind, and the id in UTF-8. The value is a `StoredValue`, or null to delete the entry. Records
/// of other versions and kinds are skipped, so that an older release can load the log.
package struct ManagementRecord: CoordinatorRecord, Hashable {
    package enum Kind: UInt8, Sendable {
        case progress = 1
        case openFinding = 2
        /// A resolved finding that is not in `__apus_history` yet.
        case resolvedFinding = 3
        case notification = 4
        case rule = 5
        case silence = 6
        case topicNote = 7
        /// The id is the name of the Connect cluster, a slash, and the name of the connector.
        case connector = 8
        /// The id is that of `connector`.
        case connectorLock = 9
    }

    package var kind: Kind
    package var id: String
    package var value: JSONValue?

    init(_ kind: Kind, _ id: String, _ value: some StoredValue) {
        (self.kind, self.id, self.value) = (kind, id, value.json)
    }

    init(deleting kind: Kind, _ id: String) { (self.kind, self.id, self.value) = (kind, id, nil) }

    package var producer: TransactionalProducer? { nil }

    package func encoded() -> EncodedRecord {
        EncodedRecord(
            key: ByteSlice([0, self.kind.rawValue] + self.id.utf8), value: self.value.map { ByteSlice($0.stored) })
    }

    package static func decode(_ record: EncodedRecord, producer: TransactionalProducer?) throws(DecodeError) -> Self? {
        let key = record.key.array
        guard key.count >= 2, key[0] == 0, let kind = Kind(rawValue: key[1]) else { return nil }
        let id = String(decoding: key[2...], as: UTF8.self)
        guard let value = record.value else { return Self(deleting: kind, id) }
        return JSONValue(stored: value.array).map { Self(kind, id, $0) }
    }

    package static func marker(_ producer: TransactionalProducer, isCommit: Bool) -> Self? { nil }
}

/// How far the inspectors have come.
package struct InspectionProgress: Hashable, Sendable {
    package var inspectedAt: Timestamp?
    package var origins = ProbeOrigins()
    /// The last day whose report is stored.
    package var reportedThrough: CivilDate?
    /// The brokers that do not take part.
    package var notInspected: [NodeID] = []
}

/// The note of a topic, with an offset of the metadata log at which the topic existed. Metadata from that offset on which
/// lacks the topic proves that it was deleted.
package struct StoredNote: Hashable, Sendable {
    package var topic: TopicID
    package var note: TopicNote
    package var existedAt: Offset

    package init(topic: TopicID, note: TopicNote, existedAt: Offset) {
        self.topic = topic
        self.note = note
        self.existedAt = existedAt
    }
}
