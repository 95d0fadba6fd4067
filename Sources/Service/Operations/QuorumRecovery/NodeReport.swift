package import Core
package import Raft
import Wire

/// What a stopped node has on its disks.
///
/// The file has a version (1 byte), the CRC-32C of the rest (4), and the properties in their order, in Kafka's encoding.
package struct NodeReport: Equatable, Sendable {
    /// The log of a partition.
    package struct Log: Equatable, Sendable {
        package var name: TopicPartition
        package var topicID: TopicID
        package var directoryID: KafkaUUID
        package var end: OffsetAndEpoch
        /// The last plan of the quorum under which it was written.
        package var plan: String?
        /// That of the last checkpoint.
        package var highWatermark: Offset = 0
    }

    package var clusterID: String
    /// The node, with the id of its metadata directory.
    package var key: ReplicaKey
    package var time: Timestamp
    /// Those of its controller listeners; empty without the controller role.
    package var endpoints: [QuorumEndpoint] = []
    /// The end of its metadata log; zero if that is empty or cannot be read.
    package var end = OffsetAndEpoch.zero
    /// The latest epoch that it has entered, which may have no records.
    package var quorumEpoch: LeaderEpoch = 0
    /// The voters that it knew last. Static ones have no directory id.
    package var voters: [ReplicaKey] = []
    /// What is wrong with its metadata log.
    package var damage: String?
    /// The encoded records that create its metadata.
    package var metadata: [ByteSlice] = []
    /// The highest id at the ends of its partition logs.
    package var producerID = ProducerID(-1)
    package var logs: [Log] = []
    /// The addresses of the controllers in its voter set and its configuration.
    package var controllers: [String] = []

    package static let bytesMax = 1 << 30
    private static let version: UInt8 = 2
    private static let headerSize = 5

    package var id: NodeID { self.key.id }

    package func encoded() -> [UInt8] {
        var writer = ByteWriter()
        writer.writeString(self.clusterID, compact: true)
        writer.write(self.key)
        writer.writeInt64(self.time.rawValue)
        writer.writeList(self.endpoints) { writer, endpoint in
            writer.writeString(endpoint.listenerName, compact: true)
            writer.writeString(endpoint.host, compact: true)
            writer.writeUInt16(endpoint.port)
        }
        writer.write(self.end)
        writer.writeInt32(self.quorumEpoch.rawValue)
        writer.writeList(self.voters) { $0.write($1) }
        writer.writeNullableText(self.damage, compact: true)
        writer.writeList(self.metadata) { $0.writeBytes($1, compact: true) }
        writer.writeInt64(self.producerID.rawValue)
        writer.writeList(self.logs) { writer, log in
            writer.writeString(log.name.topic, compact: true)
            writer.writeInt32(log.name.partition.rawValue)
            writer.writeUUID(log.topicID.uuid)
            writer.writeUUID(log.directoryID)
            writer.write(log.end)
            writer.writeNullableText(log.plan, compact: true)
            writer.writeInt64(log.highWatermark.rawValue)
        }
        writer.writeList(self.controllers) { $0.writeString($1, compact: true) }
        let body = writer.finish()
        var header = ByteWriter()
        header.writeInteger(Self.version)
        header.writeUInt32(body.withUnsafeBytes { CRC32C.checksum(of: $0) })
        return header.finish().array + body.array
    }
}

extension NodeReport {
    /// Reads a file. Throws `damagedReport`.
    ///
    /// - Parameter name: the name of the file, for the error.
    package init(decoding bytes: ByteSlice, name: String) throws(RecoveryError) {
        func damaged(_ reason: String) -> RecoveryError {
            RecoveryError(
                .damagedReport,
                "\(name) is not a valid report: \(reason). Copy it again, or write it with this release's 'apus quorum inspect'"
            )
        }
        guard bytes.count >= Self.headerSize else { throw damaged("it is too short") }
        var reader = ByteReader(bytes)
        let expected = bytes[Self.headerSize..<bytes.count].withUnsafeBytes { CRC32C.checksum(of: $0) }
        do {
            let version = try reader.readInteger(UInt8.self)
            guard version == Self.version else { throw damaged("another release has written it") }
            guard try reader.readUInt32() == expected else { throw damaged("its checksum is wrong") }
            try self.init(from: &reader)
            try reader.expectEnd()
        } catch {
            throw error as? RecoveryError ?? damaged("\(error)")
        }
    }

    private init(from reader: inout ByteReader) throws {
        self.init(
            clusterID: try reader.readString(compact: true), key: try reader.readKey(),
            time: Timestamp(try reader.readInt64()))
        self.endpoints = try reader.readList {
            QuorumEndpoint(
                listenerName: try $0.readString(compact: true), host: try $0.readString(compact: true),
                port: try $0.readUInt16())
        }
        self.end = try reader.readEnd()
        self.quorumEpoch = LeaderEpoch(try reader.readInt32())
        self.voters = try reader.readList { try $0.readKey() }
        self.damage = try reader.readNullableString(compact: true)
        self.metadata = try reader.readList { try $0.readBytes(compact: true) }
        self.producerID = ProducerID(try reader.readInt64())
        self.logs = try reader.readList {
            Log(
                name: TopicPartition(
                    topic: try $0.readString(compact: true), partition: PartitionIndex(try $0.readInt32())),
                topicID: TopicID(try $0.readUUID()), directoryID: try $0.readUUID(), end: try $0.readEnd(),
                plan: try $0.readNullableString(compact: true),
                highWatermark: Offset(try $0.readInt64()))
        }
        self.controllers = try reader.readList { try $0.readString(compact: true) }
    }
}

extension ByteWriter {
    fileprivate mutating func writeList<Element>(_ elements: [Element], _ write: (inout ByteWriter, Element) -> Void) {
        self.writeCount(elements.count, compact: true)
        for element in elements { write(&self, element) }
    }

    fileprivate mutating func write(_ key: ReplicaKey) {
        self.writeInt32(key.id.rawValue)
        self.writeUUID(key.directoryID)
    }

    fileprivate mutating func write(_ end: OffsetAndEpoch) {
        self.writeInt64(end.offset.rawValue)
        self.writeInt32(end.epoch.rawValue)
    }
}

extension ByteReader {
    fileprivate mutating func readKey() throws -> ReplicaKey {
        ReplicaKey(id: NodeID(try self.readInt32()), directoryID: try self.readUUID())
    }

    fileprivate mutating func readEnd() throws -> OffsetAndEpoch {
        OffsetAndEpoch(offset: Offset(try self.readInt64()), epoch: LeaderEpoch(try self.readInt32()))
    }

    fileprivate mutating func readList<Element>(_ read: (inout ByteReader) throws -> Element) throws -> [Element] {
        var elements: [Element] = []
        for _ in 0..<(try self.readArrayCount(compact: true) ?? 0) { elements.append(try read(&self)) }
        return elements
    }
}
