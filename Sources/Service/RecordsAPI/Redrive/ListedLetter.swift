import Coordination
package import Core
import Wire

/// A record of a dead-letter topic that names a job. Any writer of that topic can forge one.
package struct ListedLetter: Sendable {
    package let id: LetterID
    /// `none` for a kept job.
    package let time: Timestamp
    package let source: TopicPartition
    package let sourceOffset: Offset
    package let deliveryCount: Int32?
    package let cause: String
    let hasCopy: Bool
    /// Only a redrive loads the copy.
    var copy: QueueJob?
    /// Whether a redrive has begun to send the job, and has not recorded the result.
    package var isInterrupted = false
    /// In a list: the beginnings of the job's key and value, if it can be read.
    var job: FoundRecord?
    /// In a list: where a page begins whose first letter is this one.
    var cursor: LetterCursor?

    /// Longer header values are cut. A topic name has at most 249 bytes.
    private static let textBytesMax = 256

    /// Nil unless the record is a letter of `group`. The last header of each name counts.
    init?(_ record: Record, in partition: PartitionIndex, group: String) {
        func header(_ name: String) -> ByteSlice? {
            var value: ByteSlice?
            for header in record.headers where header.key.withUnsafeBytes({ $0.elementsEqual(name.utf8) }) {
                value = header.value
            }
            return value
        }
        func text(_ name: String) -> String {
            let bytes: ByteSlice = header(name) ?? .empty
            return bytes.withUnsafeBytes { String(decoding: $0.prefix(ListedLetter.textBytesMax), as: UTF8.self) }
        }
        guard let owner = header(DeadLetterHeader.group), owner.withUnsafeBytes({ $0.elementsEqual(group.utf8) }),
            let index = Int32(text(DeadLetterHeader.partition)), index >= 0,
            let offset = Int64(text(DeadLetterHeader.offset)), offset >= 0, offset < Int64.max
        else { return nil }
        self.id = LetterID(partition: partition, offset: record.offset)
        self.time = record.timestamp
        self.source = TopicPartition(topic: text(DeadLetterHeader.topic), partition: PartitionIndex(index))
        self.sourceOffset = Offset(offset)
        self.deliveryCount = Int32(text(DeadLetterHeader.deliveryCount))
        self.cause = text(DeadLetterHeader.message)
        self.hasCopy = text(DeadLetterHeader.copy) == DeadLetterCopy.whole.rawValue
    }

    /// A job that a group without a dead-letter topic keeps.
    init(kept offset: Offset, of source: TopicPartition, deliveryCount: Int32) {
        self.id = LetterID(partition: source.partition, offset: offset, topic: source.topic)
        self.time = Timestamp.none
        self.source = source
        self.sourceOffset = offset
        self.deliveryCount = deliveryCount
        self.cause = "Kept without a dead letter."
        self.hasCopy = false
    }

    /// The job's key and value for a table of text.
    package var excerpts: [String] {
        [self.job?.key, self.job?.value].map { (part: FoundRecord.Bytes?) -> String in
            guard let part else { return "-" }
            return part.text?.excerpt ?? "(\(part.size) bytes)"
        }
    }

    /// The letter itself if it has a copy, and otherwise the original.
    func placeOfJob(letterTopic: String?) -> (partition: TopicPartition, offset: Offset) {
        guard self.hasCopy, let letterTopic else { return (self.source, self.sourceOffset) }
        return (TopicPartition(topic: letterTopic, partition: self.id.partition), self.id.offset)
    }

    /// False for an original that is newer than the letter, as in a topic that was created again.
    func mayHaveJob(from time: Timestamp) -> Bool {
        self.hasCopy || self.time == Timestamp.none || time - self.time <= QueueJob.clockSkewMs
    }

    enum Choice {
        case send(QueueJob)
        case refuse(String)
    }

    /// Decides what to send back. Without trust, a letter can only repeat a record that its topic has.
    ///
    /// - Parameter original: the record at the source offset; nil if there is none.
    func choose(original: QueueJob?, isTrusted: Bool) -> Choice {
        let place = "offset \(self.sourceOffset) of \(self.source)"
        if let copy = self.copy {
            if let original, original.key == copy.key, original.value == copy.value { return .send(original) }
            if isTrusted { return .send(copy) }
            guard original != nil else {
                return .refuse(
                    "\(place) is deleted, unreadable, aborted or held back by an open transaction; "
                        + "wait for that to end, trust the letter to send its copy, or discard it")
            }
            return .refuse("\(place) does not have this job; trust the letter to send its copy, or discard it")
        }
        guard let original else {
            return .refuse("\(place) is deleted, unreadable or not committed, and the letter has no copy of the job")
        }
        if isTrusted || !original.isNewer(than: self.time) { return .send(original) }
        return .refuse("\(place) is newer than the letter and may be another job; trust the letter, or discard it")
    }
}

/// The place of a letter in its dead-letter topic, written as `PARTITION:OFFSET`. That of a kept job is
/// `TOPIC:PARTITION:OFFSET`.
package struct LetterID: Hashable, Sendable, CustomStringConvertible {
    package let partition: PartitionIndex
    package let offset: Offset
    /// Only of a kept job.
    var topic: String?

    package var description: String { (self.topic.map { $0 + ":" } ?? "") + "\(self.partition):\(self.offset)" }

    var range: Range<Offset> { self.offset..<(self.offset + 1) }
}

extension LetterID {
    /// Nil unless the text is a `description`.
    package init?(text: String) {
        var parts = text.split(separator: ":", omittingEmptySubsequences: false)
        let topic: String? = parts.count == 3 ? String(parts.removeFirst()) : nil
        guard parts.count == 2, let index = Int32(parts[0]), index >= 0, let offset = Int64(parts[1]), offset >= 0
        else { return nil }
        self.init(partition: PartitionIndex(index), offset: Offset(offset), topic: topic)
    }
}

/// Identifies the record of a job. The time tells it from a record of a topic that was created again.
struct JobOrigin: Hashable, Sendable {
    let source: TopicPartition
    let offset: Offset
    let time: Timestamp
}

/// The content of a job. It owns its bytes, so it keeps no fetched batch alive.
struct QueueJob: Hashable, Sendable {
    let time: Timestamp
    let key: ByteSlice?
    let value: ByteSlice?
    let headers: [RecordHeader]
    /// The compression of its batch. The job may fit its topic only when it is compressed.
    var codec: CompressionCodec

    /// An empty header takes two bytes in a batch, and about `headerOverhead` in memory. A job with more is not sent,
    /// and its letter stays listed.
    private static let headersMax = 10_000
    private static let headerOverhead = 200
    /// How far the clock of a job's producer may be ahead of the broker that wrote the letter.
    fileprivate static let clockSkewMs: Int64 = 1000

    /// Nil if the record has too many headers.
    ///
    /// - Parameter isLetter: drops the headers that describe the letter.
    init?(_ record: Record, codec: CompressionCodec, isLetter: Bool) {
        guard record.headers.count <= Self.headersMax else { return nil }
        func owned(_ bytes: ByteSlice) -> ByteSlice { bytes.withUnsafeBytes { ByteSlice(copying: $0) } }
        let kept: [RecordHeader] = record.headers.filter { header in
            !isLetter || !header.key.withUnsafeBytes { $0.starts(with: DeadLetterHeader.prefix.utf8) }
        }
        self.time = record.timestamp
        self.key = record.key.map(owned)
        self.value = record.value.map(owned)
        self.headers = kept.map { RecordHeader(key: owned($0.key), value: $0.value.map(owned)) }
        self.codec = codec
    }

    /// Whether the job was produced after a letter with this time.
    func isNewer(than letterTime: Timestamp) -> Bool { self.time - letterTime > Self.clockSkewMs }

    /// The approximate bytes of memory.
    var size: Int {
        var size: Int = (self.key?.count ?? 0) + (self.value?.count ?? 0)
        for header in self.headers { size += Self.headerOverhead + header.key.count + (header.value?.count ?? 0) }
        return size
    }
}
