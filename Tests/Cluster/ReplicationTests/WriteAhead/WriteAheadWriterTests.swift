import Core
import Replication
import Testing

private typealias Effects = [WriteAheadWriter.Effect]

private func term(_ partition: Int32, epoch: LeaderEpoch = 3) -> LeaderTerm {
    LeaderTerm(
        TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: PartitionIndex(partition)),
        epoch: epoch)
}

private func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: 0) + .milliseconds(milliseconds) }

private let (a, b) = (term(0), term(1))

extension WriteAheadWriter {
    /// A writer that leads `a` and `b` from offset 0 on.
    fileprivate init(lingerMs: Int64 = 0, logBytes: Int = 1 << 30, change: (inout Limits) -> Void = { _ in }) {
        var limits = Limits(linger: .milliseconds(lingerMs), logBytes: logBytes)
        change(&limits)
        self.init(limits: limits)
        self.began(a, at: 0)
        self.began(b, at: 0)
    }

    @discardableResult
    fileprivate mutating func append(_ term: LeaderTerm, upTo end: Offset, bytes: Int = 100, now: Int64 = 0) -> Effects
    {
        self.appended([Append(endOffset: end, byteCount: bytes)], in: term)
        return self.advance(now: at(now))
    }

    /// Stores an object and looks.
    @discardableResult
    fileprivate mutating func confirm(_ number: Int64) -> Effects {
        _ = self.stored(number)
        return self.looked(through: number, now: at(0))
    }
}

private func put(_ number: Int64, _ chunks: (LeaderTerm, Range<Offset>, Int)...) -> WriteAheadWriter.Effect {
    .put(number, chunks.map { WriteAheadRange($0, $1, byteCount: $2) })
}

struct WriteAheadWriterTests {
    @Test("The first append is written at once, and those of all partitions share the object after the linger")
    func linger() {
        var writer = WriteAheadWriter(lingerMs: 10)
        let results = [
            writer.append(a, upTo: 1), writer.append(b, upTo: 5, now: 2), writer.append(a, upTo: 2, now: 3),
            writer.append(b, upTo: 6, now: 4), writer.timerFired(now: at(10)), writer.append(a, upTo: 3, now: 25),
        ]
        let expected: [Effects] = [
            [put(0, (a, 0..<1, 100))], [.startTimer(at(10))], [], [], [put(1, (b, 0..<6, 200), (a, 1..<2, 100))],
            [put(2, (a, 2..<3, 100))],
        ]
        #expect(results == expected)
    }

    @Test("An early object waits for a quarter of the linger and for a burst, and the next one lingers again")
    func earlyObjects() {
        var writer = WriteAheadWriter(lingerMs: 100)
        func hurry(now: Int64) -> Effects {
            writer.hurry()
            return writer.advance(now: at(now))
        }
        writer.append(a, upTo: 1)
        let results = [
            hurry(now: 1), writer.append(a, upTo: 2, now: 2), hurry(now: 3), writer.timerFired(now: at(25)),
            writer.append(a, upTo: 3, now: 60), hurry(now: 60), hurry(now: 61), writer.timerFired(now: at(62)),
        ]
        let expected: [Effects] = [
            [], [.startTimer(at(100))], [.startTimer(at(25))], [put(1, (a, 1..<2, 100))],
            [.startTimer(at(125))], [.startTimer(at(62))], [], [put(2, (a, 2..<3, 100))],
        ]
        #expect(results == expected)
    }

    @Test("Only the first object of a term that continues an earlier one is early")
    func afterTakeover() {
        var writer = WriteAheadWriter(lingerMs: 100)
        writer.append(a, upTo: 1)
        writer.began(term(2), at: 7)
        let results = [
            writer.append(term(2), upTo: 8), writer.timerFired(now: at(25)), writer.append(term(2), upTo: 9, now: 26),
        ]
        #expect(results == [[.startTimer(at(25))], [put(1, (term(2), 7..<8, 100))], [.startTimer(at(125))]])
    }

    @Test("Objects are freed long before their limit only if they are small", arguments: [100, 16 << 10])
    func smallObjects(bytes: Int) {
        var writer = WriteAheadWriter { $0.smallObjectCount = 2 }
        let results = (0..<3).map { (number: Int64) -> Effects in
            writer.append(a, upTo: Offset(number + 1), bytes: bytes)
            return Array(writer.confirm(number).dropFirst())
        }
        #expect(results == [[], [], bytes == 100 ? [put(3, (a, 0..<3, 300))] : []])
    }

    @Test("A full object does not wait for the linger, and the partition that got no room is first in the next")
    func fullObjects() {
        var writer = WriteAheadWriter(lingerMs: 10) { $0.objectBytes = 200 }
        writer.appended((1...4).map { .init(endOffset: Offset($0), byteCount: 100) }, in: a)
        let expected: Effects = [
            put(0, (a, 0..<2, 200)), put(1, (b, 0..<1, 100), (a, 2..<3, 100)), .startTimer(at(10)),
        ]
        #expect(writer.append(b, upTo: 1) == expected)
    }

    @Test("Puts overlap up to a limit, and are confirmed in order by a look that follows all of them")
    func order() {
        var writer = WriteAheadWriter { $0.overlap = 2 }
        writer.append(a, upTo: 1)
        writer.append(a, upTo: 2)
        let results = [
            writer.append(a, upTo: 3), writer.stored(1), writer.stored(0), writer.looked(through: 1, now: at(0)),
        ]
        #expect(results == [[], [], [.look(through: 1)], [.confirm(a, upTo: 2), put(2, (a, 2..<3, 100))]])
        #expect(writer.pendingByteCount == 100)
    }

    @Test("A look confirms no object that was stored after it began")
    func overlappingLooks() {
        var writer = WriteAheadWriter()
        writer.append(a, upTo: 1)
        writer.append(a, upTo: 2)
        let results = [writer.stored(0), writer.stored(1), writer.looked(through: 0, now: at(0))]
        #expect(results == [[.look(through: 0)], [.look(through: 1)], [.confirm(a, upTo: 1)]])
    }

    @Test("An ended term is not confirmed, and its chunks stay until it is superseded")
    func endedTerm() {
        var writer = WriteAheadWriter(lingerMs: 10)
        writer.appended([.init(endOffset: 1, byteCount: 100)], in: a)
        writer.append(b, upTo: 1)
        writer.append(a, upTo: 2)
        writer.ended(a)
        let results = [writer.confirm(0), writer.manifestConfirmed(b, endOffset: 1, now: at(20))]
        #expect(results == [[.confirm(b, upTo: 1)], []])
        #expect(writer.orphanedTerms == [a] && writer.pendingByteCount == 0 && !writer.hasDeleted(0))
        #expect(writer.superseded(a) == [.delete([0])])
        #expect(writer.hasDeleted(0) && !writer.hasDeleted(1))
    }

    @Test("A manifest frees the objects whose chunks it covers completely")
    func manifest() {
        var writer = WriteAheadWriter()
        for (number, end) in [(0, 5), (1, 10)] as [(Int64, Offset)] {
            writer.append(a, upTo: end)
            writer.confirm(number)
        }
        let results = [4, 9, 10].map { writer.manifestConfirmed(a, endOffset: $0, now: at(0)) }
        #expect(results == [[], [.delete([0])], [.delete([1])]])
    }

    @Test(
        "A long write-ahead log uploads large tails and carries small ones, whose old chunks stay until the carry is confirmed"
    )
    func bound() {
        var writer = WriteAheadWriter(logBytes: 1000)
        writer.append(a, upTo: 1)
        writer.confirm(0)
        writer.append(b, upTo: 1, bytes: 700)
        let results = [
            writer.confirm(1), writer.stored(2), writer.looked(through: 2, now: at(0)),
            writer.manifestConfirmed(b, endOffset: 1, now: at(0)),
        ]
        let expected: [Effects] = [
            [.confirm(b, upTo: 1), .upload(b, upTo: 1), put(2, (a, 0..<1, 100))], [.look(through: 2)],
            [.confirm(a, upTo: 1), .delete([0])], [.delete([1])],
        ]
        #expect(results == expected)
    }

    @Test("A carry frees nothing if its term ends before the look")
    func unconfirmedCarry() {
        var writer = WriteAheadWriter(logBytes: 1000)
        writer.append(a, upTo: 1)
        writer.confirm(0)
        writer.append(b, upTo: 1, bytes: 700)
        writer.confirm(1)
        writer.ended(a)
        #expect(writer.confirm(2) == [])
    }

    @Test("Appends wait while the write-ahead log is at its limit")
    func full() {
        var writer = WriteAheadWriter(logBytes: 1000)
        writer.append(a, upTo: 1, bytes: 1000)
        let results = [
            writer.append(a, upTo: 2), writer.confirm(0), writer.manifestConfirmed(a, endOffset: 1, now: at(0)),
        ]
        #expect(
            results == [[], [.confirm(a, upTo: 1), .upload(a, upTo: 1)], [.delete([0]), put(1, (a, 1..<2, 100))]])
    }

    @Test(
        "With responses in any order, the write-ahead log stays bounded, has every confirmed record, and comes to rest")
    func randomOrder() {
        for seed in UInt64(1)...30 {
            var model = Model(seed: seed)
            #expect(model.run() == nil, "seed \(seed)")
        }
    }

    @Test("A chunk is garbage after a trusted manifest of a later epoch, or of its own epoch that covers it")
    func garbage() {
        let manifests: [(LeaderEpoch, Offset)] = [(2, 99), (3, 9), (3, 10), (4, 0)]
        #expect(
            manifests.map { WriteAheadGarbage.isGarbage(a, endOffset: 10, after: $0) } == [false, false, true, true])
        #expect([6, 7, 8].map { WriteAheadGarbage.isDeleted(missingAt: $0, writtenAt: 7) } == [false, true, true])
    }
}

/// A store that completes the requests of a writer in random order. Each record has 10 bytes.
private struct Model {
    private var random: SeededRandom
    private var writer: WriteAheadWriter
    private let terms = (0..<6).map { term($0) }
    private var pending: [WriteAheadWriter.Effect] = []
    private var objects: [Int64: [WriteAheadRange]] = [:]
    private var appended: [LeaderTerm: Offset] = [:]
    private var confirmed: [LeaderTerm: Offset] = [:]
    private var uploaded: [LeaderTerm: Offset] = [:]

    init(seed: UInt64) {
        self.random = SeededRandom(seed: seed)
        var limits = WriteAheadWriter.Limits(linger: .zero, logBytes: seed % 2 == 0 ? 1000 : 100_000)
        (limits.objectCount, limits.objectBytes, limits.overlap, limits.uploadBytesMin) = (12, 300, 3, 150)
        if seed % 3 == 0 { limits.smallObjectCount = 6 }
        self.writer = WriteAheadWriter(limits: limits)
        for term in self.terms { self.writer.began(term, at: 0) }
    }

    /// The first violation.
    mutating func run() -> String? {
        for step in 0..<5000 {
            if step < 400, Bool.random(using: &self.random) {
                let index = min(Int.random(in: 0..<6, using: &self.random), Int.random(in: 0..<6, using: &self.random))
                let (term, count) = (self.terms[index], index == 0 ? 10 : 1)
                let end = self.appended[term, default: 0] + Int64(count)
                self.appended[term] = end
                self.take(self.writer.append(term, upTo: end, bytes: count * 10))
            } else if let index = self.pending.indices.randomElement(using: &self.random) {
                self.complete(self.pending.remove(at: index))
            } else if step >= 400 {
                return self.confirmed == self.appended && self.writer.pendingByteCount == 0 ? nil : "appends wait"
            }
            if self.objects.count > 18 { return "the log has \(self.objects.count) objects" }
            if let term = self.terms.first(where: { self.storedEnd(of: $0) < self.confirmed[$0, default: 0] }) {
                return "\(term) has lost records"
            }
        }
        return "the writer does not come to rest"
    }

    private func storedEnd(of term: LeaderTerm) -> Offset {
        var end = self.uploaded[term, default: 0]
        for chunk in self.objects.sorted(by: { $0.key < $1.key }).flatMap(\.value)
        where chunk.term == term && chunk.offsets.contains(end) {
            end = chunk.offsets.upperBound
        }
        return end
    }

    private mutating func take(_ effects: Effects) {
        for effect in effects {
            switch effect {
            case .confirm(let term, let end): self.confirmed[term] = end
            case .delete(let numbers): for number in numbers { self.objects[number] = nil }
            case .put, .look, .upload, .startTimer: self.pending.append(effect)
            }
        }
    }

    private mutating func complete(_ effect: WriteAheadWriter.Effect) {
        switch effect {
        case .put(let number, let chunks):
            self.objects[number] = chunks
            self.take(self.writer.stored(number))
        case .look(let number): self.take(self.writer.looked(through: number, now: at(0)))
        case .upload(let term, let end):
            self.uploaded[term] = end
            self.take(self.writer.manifestConfirmed(term, endOffset: end, now: at(0)))
        case .confirm, .delete, .startTimer: break
        }
    }
}
