import Core
import Testing
import Wire

@testable import Log

@Suite("Selection of logs and segments")
struct CompactionDecisionTests {
    private static func segments(_ sizes: [Int], newest: Timestamp = 0, first: Timestamp = 0) -> [SegmentOutline] {
        sizes.enumerated().map { index, size in
            SegmentOutline(
                baseOffset: Offset(Int64(index) * 10), endOffset: Offset(Int64(index) * 10 + 10), size: size,
                newestTime: newest, firstTimestamp: first)
        }
    }

    private static func need(
        _ segments: [SegmentOutline], compacted: Offset = 0, start: Offset = 0, untouchable: Offset = 1000,
        now: Timestamp = 1000, _ change: (inout LogConfiguration) -> Void = { _ in }
    ) -> CompactionNeed {
        var configuration = LogConfiguration()
        change(&configuration)
        return CompactionNeed(
            segments,
            CompactionNeed.Limits(compactedEnd: compacted, logStartOffset: start, untouchableOffset: untouchable),
            configuration: configuration, now: now)
    }

    @Test("a log is compacted if its dirty ratio is above the minimum")
    func ratio() {
        let half = Self.need(Self.segments([50, 50, 7]), compacted: 10)
        #expect(half.dirtyRatio == 0.5)
        #expect(!half.isDue)
        #expect(Self.need(Self.segments([50, 51, 7]), compacted: 10).isDue)
        #expect(!Self.need(Self.segments([50, 50, 7]), compacted: 20) { $0.cleanableDirtyRatioMin = 0 }.isDue)
        #expect(!Self.need(Self.segments([50])) { $0.cleanableDirtyRatioMin = 0 }.isDue)
    }

    @Test("the dirty part ends before the segment of an open transaction and before recent records")
    func limits() {
        let segments = Self.segments([5, 5, 5, 5], newest: 900)
        #expect(Self.need(segments, untouchable: 25).endOffset == 20)
        #expect(Self.need(segments, untouchable: 20).endOffset == 20)
        #expect(Self.need(segments, untouchable: 19).endOffset == 10)
        #expect(Self.need(segments) { $0.compactionLagMinMilliseconds = 100 }.endOffset == 30)
        #expect(Self.need(segments) { $0.compactionLagMinMilliseconds = 101 }.endOffset == 0)
        // The minimum compaction lag does not apply to the clean part.
        #expect(Self.need(segments, compacted: 20) { $0.compactionLagMinMilliseconds = 101 }.endOffset == 20)
    }

    @Test("a checkpoint outside of the log is ignored")
    func checkpoint() {
        let segments = Self.segments([5, 5, 5])
        #expect(Self.need(segments, compacted: 10).dirtyStart == 10)
        #expect(Self.need(segments, compacted: 31).dirtyStart == 0)
        #expect(Self.need(segments, compacted: 3, start: 4).dirtyStart == 4)
    }

    @Test("records above the maximum compaction lag are compacted regardless of their number")
    func delay() {
        let segments = Self.segments([500, 1, 5], first: 300)
        func need(_ lag: Int64) -> CompactionNeed {
            Self.need(segments, compacted: 10) { $0.compactionLagMaxMilliseconds = lag }
        }
        #expect(need(700).delayMilliseconds == 0)
        #expect(!need(700).isDue)
        #expect(need(699).delayMilliseconds == 1)
        #expect(need(699).isDue)
        // A record with a timestamp in the far future does not delay compaction.
        let odd = Self.segments([5, 5], first: .init(.max))
        #expect(Self.need(odd) { $0.compactionLagMaxMilliseconds = .max - 1 }.delayMilliseconds == 0)
    }

    @Test("adjacent segments are merged if size, indexes and offsets allow it")
    func groups() {
        let segments = Self.segments([40, 60, 1, 99, 100])
        #expect(SegmentGrouping.groups(segments, segmentBytes: 100, indexBytes: 10) == [0..<2, 2..<4, 4..<5])
        var indexed = Self.segments([1, 1, 1])
        indexed[0].offsetIndexSize = 8
        indexed[1].offsetIndexSize = 8
        indexed[2].timeIndexSize = 12
        #expect(SegmentGrouping.groups(indexed, segmentBytes: 100, indexBytes: 12) == [0..<1, 1..<3])
        var distant = Self.segments([1, 1])
        distant[1].endOffset = Offset(Int64(Int32.max) + 1)
        #expect(SegmentGrouping.groups(distant, segmentBytes: 100, indexBytes: 12) == [0..<1, 1..<2])
        let many = Self.segments([Int](repeating: 1, count: 40))
        #expect(SegmentGrouping.groups(many, segmentBytes: 100, indexBytes: 12) == [0..<32, 32..<40])
    }

    @Test("hashes equal OpenSSL's SipHash")
    func hashes() {
        let hash = KeyHash(secret: (0x0706_0504_0302_0100, 0x0f0e_0d0c_0b0a_0908))
        let known: [(Int, UInt64, UInt64)] = [
            (0, 0xe6a8_25ba_047f_81a3, 0x9302_55c7_1472_f66d), (1, 0x44af_996b_d8c1_87da, 0x45fc_229b_1159_7634),
            (8, 0x61f5_5862_baa9_623b, 0xb497_14f3_64e2_830f), (15, 0x11a8_b033_99e9_9354, 0xd9c3_cf97_0fec_087e),
        ]
        for (count, low, high) in known {
            let bytes = (0..<UInt8(count)).map { $0 }
            #expect(bytes.withUnsafeBytes { hash.value(of: $0) } == KeyHash.Value(low: low, high: high))
        }
    }

    @Test("the map is full when an offset is too far from the first one")
    func distantOffsets() {
        let map = KeyOffsetMap(recordCount: 10, memory: CompactionMemory(), secret: (1, 2))
        let hashes = (UInt64(1)...3).map { KeyHash.Value(low: $0, high: $0) }
        let first = Offset(1 << 40)
        let last = first + Int64(UInt32.max - 1)
        #expect(map.insert(hashes[0], at: first))
        #expect(map.insert(hashes[1], at: last))
        #expect(!map.insert(hashes[2], at: last + 1))
        #expect(hashes.map(map.offset(of:)) == [first, last, .unknown])
    }

    @Test("the map has the same capacity as Kafka's")
    func map() {
        let whole = KeyOffsetMap(recordCount: .max, memory: CompactionMemory(), secret: (1, 2))
        #expect(whole.capacity == 5_033_164)
        let map = KeyOffsetMap(
            recordCount: 1000, memory: CompactionMemory(keyBytes: 24 * 100, loadFactor: 0.9), secret: (1, 2))
        #expect(map.capacity == 90)
        func hash(_ number: Int) -> KeyHash.Value {
            Array("key \(number)".utf8).withUnsafeBytes { map.hash(of: $0) }
        }
        for number in 0..<90 { #expect(map.insert(hash(number), at: Offset(Int64(number)))) }
        #expect(!map.insert(hash(90), at: 90))
        #expect((0..<90).allSatisfy { map.offset(of: hash($0)) == Offset(Int64($0)) })
        #expect(map.offset(of: hash(90)) == .unknown)
        // The map uses no more memory than the records need. Invalid settings result in a small map.
        #expect(KeyOffsetMap(recordCount: 9, memory: CompactionMemory(), secret: (1, 2)).capacity < 20)
        let odd = CompactionMemory(keyBytes: -1, loadFactor: .nan, bufferBytes: 0)
        #expect(KeyOffsetMap(recordCount: 9, memory: odd, secret: (1, 2)).capacity == 1)
    }
}
