import Core
import Messages
import Metadata
import Wire

/// Reads the committed metadata log record by record, so that every intermediate state is observed.
struct CommittedMetadata {
    /// The changes of one record or one metadata transaction.
    struct Change {
        var image: MetadataImage
        var observations: [ClusterObservation]
    }

    private var replay = MetadataReplay()
    private let scratch = CompressionScratch()

    /// Reads complete batches that follow those in `list`.
    mutating func read(_ bytes: ByteSlice, after list: inout BatchList) throws -> [Change] {
        var changes: [Change] = []
        var scanner = LogEntryScanner(bytes)
        while case .batch(let batch) = try scanner.next() {
            guard batch.header.baseOffset >= list.endOffset else { continue }
            list.append(BatchDigest(batch))
            if batch.header.isControl { continue }
            var records = try RecordIterator(batch, scratch: self.scratch)
            var offset = batch.header.baseOffset
            while let record = try records.next() {
                let decoded = try MetadataRecord(decoding: record.value ?? .empty)
                try self.replay.apply(decoded, at: offset, epoch: batch.header.leaderEpoch)
                offset = offset + 1
                if let publication = self.replay.publish() { changes.append(Self.change(publication)) }
            }
        }
        return changes
    }

    private static func change(_ publication: MetadataPublication) -> Change {
        var change = Change(image: publication.image, observations: [])
        let delta = publication.delta
        for topic in delta.deletedTopics.sorted(by: { $0.key < $1.key }) {
            change.observations.append(.deleted(topic.key, name: topic.value))
        }
        for id in delta.changedPartitions.sorted() {
            if let state = publication.image.partition(id) { change.observations.append(.partition(id, state)) }
        }
        return change
    }
}
