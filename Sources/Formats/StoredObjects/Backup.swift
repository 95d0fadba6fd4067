package import ApusCore
package import KafkaPrimitives

/// What a new cluster needs besides the records of topics: the metadata, and the offsets of groups.
///
/// Of the backups of one subject, the one with the highest key is current. Key: `backups/<subject>/<metadata offset>-
/// <time>-<node>`. Layout of the body: metadata offset 8, its epoch 4, time 8, node 4, the number of records 4, and for
/// each its partition 4, key and value with lengths of 4.
package struct Backup: Equatable, Sendable {
    package enum Subject: Hashable, Sendable {
        /// A snapshot of the metadata, including the credentials of users.
        case metadata
        /// The committed offsets in a partition of `__consumer_offsets`.
        case offsets(PartitionIndex)
        /// The metadata and the offsets with which all nodes of a restored cluster begin.
        case restore

        package var prefix: String {
            switch self {
            case .metadata: "\(Backup.prefix)metadata/"
            case .offsets(let index): "\(Backup.prefix)offsets/\(ObjectKeys.digits(Int64(index.rawValue), width: 10))/"
            case .restore: "\(Backup.prefix)restore/"
            }
        }
    }

    package struct Record: Equatable, Sendable {
        /// The partition of `__consumer_offsets`; nil for a record of the metadata log, whose key is empty.
        package var partition: PartitionIndex?
        package var key: ByteSlice
        package var value: ByteSlice

        package init(partition: PartitionIndex? = nil, key: ByteSlice = .empty, value: ByteSlice) {
            self.partition = partition
            self.key = key
            self.value = value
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
                let partition = PartitionIndex(try reader.readInt32())
                return Record(
                    partition: partition < 0 ? nil : partition, key: try reader.readBytes(compact: false),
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
        let index = parts.count == 4 ? Int32(parts[2]).map { Subject.offsets(PartitionIndex($0)) } : nil
        return [.metadata, .restore, index].compactMap(\.self).first { key == $0.prefix + parts[parts.count - 1] }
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
            writer.writeInt32(record.partition?.rawValue ?? -1)
            writer.writeBytes(record.key, compact: false)
            writer.writeBytes(record.value, compact: false)
        }
        return writer.finish()
    }
}
