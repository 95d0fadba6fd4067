package import Core

/// What a new cluster needs besides the records of topics: the metadata, the offsets of groups, the state of share
/// groups, and the schema registry.
///
/// Of the backups of one subject, the one with the highest key is current. Key: `backups/<subject>/<metadata offset>-
/// <time>-<node>`. Layout of the body: metadata offset 8, its epoch 4, time 8, node 4, the number of records 4, and for
/// each its partition 4, key and value with lengths of 4. The partition is -1 for the metadata log, -2 - n for partition n
/// of `__share_group_state`, and the lowest number for `__apus_schemas`.
package struct Backup: Equatable, Sendable {
    package enum Subject: Hashable, Sendable {
        /// A snapshot of the metadata, including the credentials of users.
        case metadata
        /// The committed offsets in a partition of `__consumer_offsets`.
        case offsets(PartitionIndex)
        /// The states in a partition of `__share_group_state`.
        case shares(PartitionIndex)
        /// The records of `__apus_schemas`.
        case schemas
        /// The metadata, offsets and states with which all nodes of a restored cluster begin.
        case restore

        package var prefix: String {
            switch self {
            case .metadata: "\(Backup.prefix)metadata/"
            case .offsets(let index): "\(Backup.prefix)offsets/\(ObjectKeys.digits(Int64(index.rawValue), width: 10))/"
            case .shares(let index): "\(Backup.prefix)shares/\(ObjectKeys.digits(Int64(index.rawValue), width: 10))/"
            case .schemas: "\(Backup.prefix)schemas/"
            case .restore: "\(Backup.prefix)restore/"
            }
        }
    }

    /// An internal topic whose records are kept.
    package enum Topic: CaseIterable, Sendable {
        case offsets, shares, schemas
    }

    package struct Record: Equatable, Sendable {
        /// The partition of the internal topic; nil for a record of the metadata log, whose key is empty.
        package var partition: PartitionIndex?
        package var topic: Topic
        package var key: ByteSlice
        package var value: ByteSlice

        package init(
            partition: PartitionIndex? = nil, topic: Topic = .offsets, key: ByteSlice = .empty, value: ByteSlice
        ) {
            self.partition = partition
            self.topic = topic
            self.key = key
            self.value = value
        }

        fileprivate init(number: Int32, key: ByteSlice, value: ByteSlice) {
            switch number {
            case -1: self.init(key: key, value: value)
            case .min: self.init(partition: 0, topic: .schemas, key: key, value: value)
            case ..<0: self.init(partition: PartitionIndex(-2 - number), topic: .shares, key: key, value: value)
            default: self.init(partition: PartitionIndex(number), key: key, value: value)
            }
        }

        fileprivate var number: Int32 {
            guard let index = self.partition?.rawValue else { return -1 }
            return switch self.topic {
            case .offsets: index
            case .shares: -2 - index
            case .schemas: .min
            }
        }
    }

    package static let prefix = "backups/"

    package var subject: Subject
    /// The last offset of the writer's metadata, and its epoch.
    package var metadataOffset: Offset
    package var metadataEpoch: LeaderEpoch
    package var time: Timestamp
    package var writer: NodeID
    package var records: [Record] = []

    package init(
        _ subject: Subject, metadataOffset: Offset, metadataEpoch: LeaderEpoch, time: Timestamp, writer: NodeID
    ) {
        self.subject = subject
        self.metadataOffset = metadataOffset
        self.metadataEpoch = metadataEpoch
        self.time = time
        self.writer = writer
    }

    package init(_ bytes: ByteSlice, key: String) throws(DamagedObject) {
        guard let subject = Self.subject(of: key) else { throw DamagedObject(key: key, reason: "its key is invalid") }
        self = try ObjectEnvelope.read(bytes, .backup, key: key) { (reader) throws(DecodeError) in
            var backup = Backup(
                subject, metadataOffset: Offset(try reader.readInt64()),
                metadataEpoch: LeaderEpoch(try reader.readInt32()),
                time: Timestamp(try reader.readInt64()), writer: NodeID(try reader.readInt32()))
            backup.records = try reader.readList(elementSizeMin: 12) { (reader) throws(DecodeError) in
                Record(
                    number: try reader.readInt32(), key: try reader.readBytes(compact: false),
                    value: try reader.readBytes(compact: false))
            }
            return backup
        }
        guard key == self.key else { throw DamagedObject(key: key, reason: "it belongs at \(self.key)") }
    }

    package var key: String {
        let numbers = [self.metadataOffset.rawValue, self.time.rawValue].map { ObjectKeys.digits($0) }
        return "\(self.subject.prefix)\(numbers[0])-\(numbers[1])-\(self.writer)"
    }

    /// Nil for a key that is not that of a backup.
    package static func subject(of key: String) -> Subject? {
        let parts = key.split(separator: "/")
        let name = parts.last?.split(separator: "-").map { UInt64($0) } ?? []
        guard name.count == 3, !name.contains(nil) else { return nil }
        let index = parts.count == 4 ? Int32(parts[2]).map { PartitionIndex($0) } : nil
        let subjects: [Subject] = index.map { [.offsets($0), .shares($0)] } ?? [.metadata, .schemas, .restore]
        return subjects.first { key == $0.prefix + parts[parts.count - 1] }
    }

    /// The parts of the object. The last one has the records and nothing else.
    package func encoded() -> [ByteSlice] {
        var writer = ByteWriter()
        writer.writeInt64(self.metadataOffset.rawValue)
        writer.writeInt32(self.metadataEpoch.rawValue)
        writer.writeInt64(self.time.rawValue)
        writer.writeInt32(self.writer.rawValue)
        return ObjectEnvelope.seal(.backup, [writer.finish(), self.encodedRecords()])
    }

    private func encodedRecords() -> ByteSlice {
        var writer = ByteWriter()
        writer.writeCount(self.records.count, compact: false)
        for record in self.records {
            writer.writeInt32(record.number)
            writer.writeBytes(record.key, compact: false)
            writer.writeBytes(record.value, compact: false)
        }
        return writer.finish()
    }
}
