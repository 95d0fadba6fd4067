import Core
import Testing
import Wire

struct ManifestTests {
    private static let partition = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 3)

    private static func joined(_ parts: [ByteSlice]) -> ByteSlice { ByteSlice(parts.flatMap(\.array)) }

    /// Its page has one entry that retention has removed.
    private static func sample() -> (manifest: Manifest, page: ByteSlice) {
        let segments = (0..<4).map { (index: Int64) in
            var segment = RemoteSegment(
                id: ObjectID(epoch: 1, number: index), baseOffset: Offset(index * 10),
                endOffset: Offset(index * 10 + 10))
            (segment.batchBytes, segment.offsetIndexBytes, segment.timeIndexBytes) = (500, 8, 12)
            (segment.batchChecksum, segment.indexChecksum, segment.maxTimestamp) = (.max, 5, 77)
            segment.firstAbortedOffset = index == 2 ? 4 : nil
            return segment
        }
        var manifest = Manifest(partition: Self.partition)
        (manifest.id, manifest.topic, manifest.configs) = (ObjectID(epoch: 2, number: 0), "t", ["a": "b", "c": ""])
        (manifest.logStartOffset, manifest.compactedEnd, manifest.endOffset) = (12, 20, 40)
        manifest.segments = Array(segments[1...])
        manifest.pages = [Manifest.Page(id: ObjectID(epoch: 1, number: 9), count: 2)]
        manifest.epochs = [Manifest.EpochStart(epoch: 1, startOffset: 0)]
        (manifest.producers, manifest.writeAheadLog, manifest.metadataOffset) = (
            ByteSlice([1]), KafkaUUID(high: 3, low: 4), 99
        )
        return (manifest, Self.joined(Manifest.Page.encode(segments[..<3])))
    }

    private static func damage(_ bytes: ByteSlice, key: String, page: ByteSlice) -> String? {
        do {
            _ = try StoredManifest(bytes, key: key).complete(pages: [page])
            return nil
        } catch {
            return error.key
        }
    }

    @Test("A manifest is read as it was written, with its pages")
    func roundTrip() throws {
        let (manifest, page) = Self.sample()
        let stored = try StoredManifest(Self.joined(manifest.encoded()), key: manifest.key)
        #expect(try stored.complete(pages: [page]) == manifest)
        #expect(manifest.key == "topics/AAAAAAAAAAEAAAAAAAAAAg/0000000003/manifests/0000000002-00000000000000000000")
    }

    @Test("Every changed or missing byte, and another key, is an error that names the object")
    func damaged() {
        let (manifest, page) = Self.sample()
        let bytes = Self.joined(manifest.encoded())
        func variants(of object: ByteSlice) -> [ByteSlice] {
            (0..<object.count).flatMap { index in
                var changed = object.array
                changed[index] ^= 1
                return [ByteSlice(changed), object[0..<index]]
            }
        }
        let pageKey = ObjectKeys.key(.page, manifest.pages[0].id, of: Self.partition)
        #expect(Set(variants(of: bytes).map { Self.damage($0, key: manifest.key, page: page) }) == [manifest.key])
        #expect(Set(variants(of: page).map { Self.damage(bytes, key: manifest.key, page: $0) }) == [pageKey])
        #expect(Self.damage(bytes, key: "elsewhere", page: page) == "elsewhere")
    }

    @Test("Only keys that Apus writes have a meaning")
    func keys() {
        let (uuid, id) = (KafkaUUID(high: 7, low: 8), ObjectID(epoch: 12, number: 34))
        let key = ObjectKeys.key(.segment, id, of: Self.partition)
        let own = [ObjectKeys.identity(uuid), ObjectKeys.notice(5), ObjectKeys.writeAheadObject(uuid, number: 6), key]
        let expected: [ObjectKeys.Meaning?] = [
            .identity(uuid), .notice(5), .writeAheadObject(uuid, number: 6), .partition(Self.partition, .segment, id),
        ]
        #expect(own.map(ObjectKeys.parse) == expected)
        let others = ["", "/", "notices/5", "notices/99999999999999999999", key + "0", key + "/x", "topics/a/b/c/d"]
        #expect(others.compactMap(ObjectKeys.parse) == [])
    }
}
