import Core
import Log
import Wire

/// Reads the objects of tiered and cloud topics, and their keys.
///
/// Shape: a byte that chooses the kind, then the object without its envelope. Checksums are made right.
enum StoredObjectReader {
    private static let partition = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 0)

    static func read(_ input: ByteSlice) {
        guard let (choice, body) = input.choiceAndRest else { return }
        do {
            switch choice {
            case 0, 8: try self.readTable(body, version: choice == 0 ? 1 : 2)
            case 1: try self.readChunk(body)
            case 2: try self.readManifest(body)
            case 3: try self.readPage(body)
            case 4: try self.readIndexes(body)
            case 5: _ = try StoreIdentity(self.sealed(.identity, body), key: ObjectKeys.identity(.zero))
            case 7: _ = try Backup(self.sealed(.backup, body), key: Backup.Subject.metadata.prefix + "0-0-0")
            default:
                _ = (
                    ObjectKeys.parse(body.text), Backup.subject(of: body.text), ObjectKeys.topicID(ofFolder: body.text)
                )
            }
        } catch let damage as DamagedObject {
            precondition(!damage.key.isEmpty, "an error does not name its object")
        } catch {
            // The input is too short for the fields that the reader takes from it.
        }
    }

    private static func sealed(_ kind: ObjectEnvelope.Kind, _ body: ByteSlice) -> ByteSlice {
        ByteSlice(ObjectEnvelope.seal(kind, [body]).flatMap(\.array))
    }

    /// A write-ahead object, of which only the table is in the envelope.
    private static func readTable(_ body: ByteSlice, version: UInt8) throws {
        let whole = ByteSlice([version] + self.sealed(.writeAhead, body).dropping(1).array)
        let size = try WriteAheadTable.size(front: whole, objectBytes: whole.count, key: "write-ahead")
        let table = self.sealed(.writeAhead, body[0..<size - (whole.count - body.count)])
        _ = try WriteAheadObject(
            ByteSlice([version] + table.dropping(1).array + whole.dropping(size).array), key: "write-ahead")
    }

    /// Shape: leader epoch 4, base offset 8, end offset 8, the end of the tail 8, batches.
    private static func readChunk(_ body: ByteSlice) throws {
        var reader = ByteReader(body)
        let epoch = LeaderEpoch(try reader.readInt32())
        let (base, end, known) = (try reader.readInt64(), try reader.readInt64(), try reader.readInt64())
        let chunk = WriteAheadChunk(
            partition: self.partition, leaderEpoch: epoch, offsets: Offset(min(base, end))..<Offset(end),
            batches: RepairedChecksums.ofLog(reader.rest))
        let object = WriteAheadObject(metadataOffset: 0, chunks: [chunk])
        let again = try WriteAheadObject(ByteSlice(object.encoded().flatMap(\.array)), key: "write-ahead")
        precondition(again == object, "a write-ahead object is read as another")
        var tail = WriteAheadTail(partition: self.partition, leaderEpoch: epoch, endOffset: Offset(known))
        guard let batches = try tail.take(chunk, key: "write-ahead") else { return }
        let run = BatchRun(batches, of: epoch, within: Offset(known)..<tail.endOffset)
        precondition(run.byteCount == batches.count && run.endOffset == tail.endOffset, "a tail has a gap")
    }

    private static func readManifest(_ body: ByteSlice) throws {
        var reader = ByteReader(body)
        let id = TopicIDPartition(
            topicID: TopicID(try reader.readUUID()), partition: PartitionIndex(try reader.readInt32()))
        let name = ObjectID(epoch: LeaderEpoch(try reader.readInt32()), number: try reader.readInt64())
        let key = ObjectKeys.key(.manifest, name, of: id)
        let stored = try StoredManifest(self.sealed(.manifest, body), key: key)
        guard stored.pageKeys.isEmpty else { return }
        let manifest = try stored.complete(pages: [])
        let again = try StoredManifest(ByteSlice(manifest.encoded().flatMap(\.array)), key: key)
        precondition(again.head == manifest, "a manifest is read as another once it is written")
        _ = (manifest.byteCount, manifest.segmentIndex(endingAfter: manifest.logStartOffset), manifest.epochCache)
        _ = try manifest.producerStates().firstUnstableOffset
    }

    private static func readPage(_ body: ByteSlice) throws {
        var manifest = Manifest(partition: self.partition)
        (manifest.id, manifest.endOffset) = (ObjectID(epoch: 1000, number: 0), Offset(.max - 1))
        manifest.pages = [Manifest.Page(id: ObjectID(epoch: 0, number: 0), count: 1)]
        let stored = try StoredManifest(ByteSlice(manifest.encoded().flatMap(\.array)), key: manifest.key)
        _ = try stored.complete(pages: [self.sealed(.page, body)]).byteCount
    }

    /// Shape: the sizes of the offset and the time index 1 each, an offset 8 and a timestamp 8 to look up, the indexes.
    private static func readIndexes(_ body: ByteSlice) throws {
        var reader = ByteReader(body)
        let sizes = (Int(try reader.readInteger(UInt8.self)), Int(try reader.readInteger(UInt8.self)))
        let (offset, time) = (Offset(try reader.readInt64() & .max), Timestamp(try reader.readInt64()))
        guard sizes.0 + sizes.1 <= reader.remaining else { return }
        var segment = RemoteSegment(id: ObjectID(epoch: 0, number: 0), baseOffset: 100, endOffset: 1000)
        (segment.batchBytes, segment.offsetIndexBytes, segment.timeIndexBytes) = (10_000, sizes.0, sizes.1)
        segment.transactionIndexBytes = reader.remaining - sizes.0 - sizes.1
        segment.indexChecksum = ObjectEnvelope.checksum(of: [reader.rest])
        let indexes = try SegmentIndexes(reader.rest, of: segment, key: "segment")
        for position in [indexes.position(ofOffset: offset), indexes.position(ofTimestamp: time)] {
            precondition((0..<segment.batchBytes).contains(position), "an index points outside of its segment")
        }
    }
}
