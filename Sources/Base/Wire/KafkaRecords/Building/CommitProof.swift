package import Core

/// A header of a commit marker in a cloud partition. It identifies the transaction of a producer that keeps its epoch.
///
/// Layout of the value: version 2 (0), fingerprint 8, sum 8. Kafka and its clients ignore the headers of markers.
package struct CommitProof: Hashable, Sendable {
    /// The fingerprint of the records that the marker commits; 0 if there are none.
    package var fingerprint: Int64
    /// The wrapping sum of the fingerprints in all cloud partitions that lacked the marker when it was sent.
    package var sum: Int64

    private static let key = ByteSlice(Array("apus.commit".utf8))

    package init(fingerprint: Int64, sum: Int64) {
        self.fingerprint = fingerprint
        self.sum = sum
    }

    /// Returns nil if the marker has no proof of a known version.
    package init?(of marker: Record) throws {
        guard let value = marker.headers.first(where: { $0.key == Self.key })?.value, value.count == 18 else {
            return nil
        }
        var reader = ByteReader(value)
        guard try reader.readInt16() == 0 else { return nil }
        self.init(fingerprint: try reader.readInt64(), sum: try reader.readInt64())
    }

    /// The header for the marker's record.
    package var header: RecordHeader {
        var writer = ByteWriter(capacity: 18)
        writer.writeInt16(0)
        writer.writeInt64(self.fingerprint)
        writer.writeInt64(self.sum)
        return RecordHeader(key: Self.key, value: writer.finish())
    }

    /// A hash of the place where a transaction begins in a partition. It is stored, so it must not change.
    package static func fingerprint(of partition: TopicIDPartition, firstOffset: Offset) -> Int64 {
        let topic = partition.topicID.uuid
        let index = UInt64(truncatingIfNeeded: partition.partition.rawValue)
        var hash: UInt64 = 0
        for word in [topic.high, topic.low, index, UInt64(bitPattern: firstOffset.rawValue)] {
            // One step of SplitMix64.
            hash = (hash ^ word) &+ 0x9e37_79b9_7f4a_7c15
            hash = (hash ^ (hash >> 30)) &* 0xbf58_476d_1ce4_e5b9
            hash = (hash ^ (hash >> 27)) &* 0x94d0_49bb_1331_11eb
            hash ^= hash >> 31
        }
        return Int64(bitPattern: hash)
    }
}
