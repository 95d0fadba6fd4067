import Core
import Wire

/// Files with an offset for each partition, one line `topic partition offset` each.
package enum OffsetCheckpoint: String, CaseIterable, Hashable, Sendable {
    /// Recovery begins here. Records below survive a power loss.
    case recoveryPoint = "recovery-point-offset-checkpoint"
    /// The high watermarks.
    case highWatermark = "replication-offset-checkpoint"
    /// The log start offsets.
    case logStart = "log-start-offset-checkpoint"
    /// Records below were compacted.
    case compacted = "cleaner-offset-checkpoint"

    static let bytesMax = 256 * 1024 * 1024

    /// No log reaches this offset, and adding to a larger one could overflow.
    private static let offsetMax = Int64.max / 2

    /// The length of a line with a topic name of usual length.
    private static let lineBytes = 32

    static func encode(_ offsets: [(partition: TopicPartition, offset: Offset)]) -> [UInt8] {
        var bytes = CheckpointText.header(lineCount: offsets.count)
        bytes.reserveCapacity(bytes.count + offsets.count * Self.lineBytes)
        for (partition, offset) in offsets {
            bytes.append(contentsOf: partition.topic.utf8)
            bytes.append(UInt8(ascii: " "))
            CheckpointText.append(Int64(partition.partition.rawValue), to: &bytes)
            bytes.append(UInt8(ascii: " "))
            CheckpointText.append(offset.rawValue, to: &bytes)
            bytes.append(UInt8(ascii: "\n"))
        }
        return bytes
    }

    static func decode(_ bytes: ByteSlice) -> [TopicPartition: Offset]? {
        guard let lines = CheckpointText.decode(bytes) else { return nil }
        var offsets: [TopicPartition: Offset] = [:]
        for line in lines {
            guard line.count == 3, let index = Int32(line[1]), let offset = Int64(line[2]),
                (0...Self.offsetMax).contains(offset)
            else { return nil }
            offsets[TopicPartition(topic: String(line[0]), partition: PartitionIndex(index))] = Offset(offset)
        }
        return offsets
    }
}
