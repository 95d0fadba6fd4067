import Core
import Metadata
import Mirroring
import Testing
import Wire

struct DivergenceTests {
    private let link = MirrorLink(name: "old", id: 7, file: "old")

    /// Each letter is a batch, from a producer if it is a capital. A dot is compacted away, and a dash is deleted.
    private func search(_ ours: String, _ source: String, hint: Offset, hasHashes: Bool = true) throws -> (
        offset: Offset, fetchCount: Int, sent: [Offset]
    ) {
        func bounds(_ log: String) -> Range<Offset> {
            let deleted = log.prefix { $0 == "-" }
            return Offset(Int64(deleted.count))..<Offset(Int64(log.count))
        }
        var search = Divergence(ours: bounds(ours), source: bounds(source), hint: hint, link: self.link)
        func read(_ side: Divergence.Side, from offset: Offset) throws -> ByteSlice {
            let log = Array(side == .ours ? ours : source)
            guard let index = log[Int(offset.rawValue)...].firstIndex(where: { $0 != "." }) else { return .empty }
            var producer: ProducerID = log[index].isUppercase ? 3 : ProducerID.none
            if side == .source { producer = self.link.producerID(of: producer) }
            return ByteSlice(try batch(Offset(Int64(index)), String(log[index]), producer: producer))
        }
        let hash: BatchHashes.HashFunction = { parts in parts.map { $0.array }.description }
        var sent: [Offset] = []
        for count in 0..<1000 {
            switch search.next() {
            case .found(let offset): return (offset, count, sent)
            case .fetchHashes(let offset, _):
                let hashes = try BatchHashes(
                    of: read(.source, from: offset), from: offset, scratch: CompressionScratch(), hash: hash)
                search.receive(hasHashes ? hashes : BatchHashes())
            case .fetch(let side, let offset, _):
                if side == .source { sent.append(offset) }
                try search.receive(read(side, from: offset), from: side, scratch: CompressionScratch(), hash: hash)
            }
        }
        return (Offset.unknown, 1000, sent)
    }

    @Test(
        "the logs diverge after their last equal batch, whatever the hint says",
        arguments: [-1, 0, 2, 3, 5, 9] as [Offset])
    func hints(hint: Offset) throws {
        #expect(try self.search("abcxy", "abcdef", hint: hint).offset == 3)
        #expect(try self.search("abcxe", "abcdef", hint: hint).offset == 3)
        #expect(try self.search("abc", "abcdef", hint: hint).offset == 3)
        #expect(try self.search("abcxy", "abc", hint: hint).offset == 3)
        #expect(try self.search("", "abc", hint: hint).offset == 0)
    }

    @Test("records that one side lacks count as equal only below the hint")
    func gaps() throws {
        #expect(try self.search("a.cdx", "ab..y", hint: 4).offset == 4)
        #expect(try self.search("abcde", "ab.de", hint: 2).offset == 2)
        #expect(try self.search("abcde", "----ef", hint: 2).offset == 2)
        #expect(try self.search("----x", "abcdef", hint: 2).offset == 2)
        #expect(try self.search("abcde", "----ef", hint: -1).offset == 0)
    }

    @Test("without a hint, equal records prove a copy only if they have a producer")
    func anchors() throws {
        let same = String(repeating: "s", count: 50)
        #expect(try self.search("ax" + same, "ay" + same, hint: -1).offset == 1)
        #expect(try self.search("ABCDx", "--CDy", hint: -1).offset == 4)
    }

    @Test("the source sends equal batches only if it tells no hashes", arguments: [true, false])
    func sentBatches(hasHashes: Bool) throws {
        let found = try self.search("aBcx", "aBcy", hint: 3, hasHashes: hasHashes)
        let expected: [Offset] = hasHashes ? [3] : [0, 1, 2, 3]
        #expect(found.offset == 3)
        #expect(found.sent == expected)
    }

    @Test("a longer shared log needs no more fetches")
    func cost() throws {
        var counts: Set<Int> = []
        for length in [100, 1000] {
            let shared = String(repeating: "s", count: length)
            let end = Offset(Int64(length))
            let found = try self.search(shared + "x", shared + "y", hint: end)
            #expect(found.offset == end)
            counts.insert(found.fetchCount)
        }
        #expect(counts.count == 1)
    }

    @Test("only transactions that begin below the divergence and are committed in the tail are revoked")
    func tailCommits() throws {
        let entries: [(ProducerID, ControlRecordType?)] = [
            (1, nil), (1, .commit), (1, nil), (2, nil), (1, .commit), (2, .abort), (2, nil), (2, .commit),
        ]
        var commits = TailCommits(from: 0, tail: 4..<8)
        for (producer, control) in entries {
            var options = RecordBatchBuilder.Options()
            options.baseOffset = commits.position
            options.producerID = producer
            options.producerEpoch = 0
            options.isTransactional = true
            options.isControl = control != nil
            if control == nil { options.baseSequence = 0 }
            var builder = RecordBatchBuilder(options)
            if let control {
                builder.append(control: control, value: EndTransactionMarker(coordinatorEpoch: 0).encoded, timestamp: 1)
            } else {
                builder.append(timestamp: 1, key: ByteSlice.empty, value: ByteSlice.empty)
            }
            let bytes = try builder.finish(scratch: CompressionScratch())
            try commits.receive(bytes ?? .empty, scratch: CompressionScratch())
        }
        #expect(commits.firstOffsets == [1: 2])
    }

    @Test("a topic is copied anew if a cut would not leave a log that the new source continues")
    func verdicts() {
        func action(_ change: (inout ComparedTopic) -> Void) -> TurnedTopic.Action {
            var topic = ComparedTopic(name: "t")
            topic.logs = [ComparedTopic.Log(0, ours: 4..<9, source: 0..<12)]
            topic.logs[0].divergence = 5
            topic.isCompacted = true
            change(&topic)
            return topic.verdict.action
        }
        let actions: [TurnedTopic.Action] = [
            action { _ in }, action { $0.logs[0].divergence = 9 }, action { $0.logs[0].cutFloor = 6 },
            action { $0.logs[0].firstRevoked = 3 }, action { $0.logs[0].source = 6..<12 },
            action { $0.mayLackTombstones = true },
            action { $0.logs = [ComparedTopic.Log(0, ours: 0..<0, source: 6..<12)] },
        ]
        #expect(actions == [.cut, .resume, .recopy, .recopy, .recopy, .recopy, .resume])
    }
}
