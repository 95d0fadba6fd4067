import Configuration
import Core
import TestSupport
import Testing
import Wire

@testable import Metadata

struct PushedMetricsTests {
    private typealias Message = OTLPMessage

    private func read(
        _ bytes: [UInt8], compression: Int8 = 0, bytesMax: Int = 1 << 20, metrics: String = "*"
    ) throws -> PushedMetrics {
        try PushedMetrics(
            ByteSlice(bytes), compression: compression, bytesMax: bytesMax,
            subscription: try TelemetryClient.numbered(1).subscribed(to: metrics))
    }

    @Test("gauges and sums are read with the attributes of their resource")
    func kinds() throws {
        let integer: [UInt8] = [0x31, 0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]
        let node = Message.field(7, Message.field(1, Array("Node.id".utf8)) + Message.field(2, [0x18, 5]))
        let push = try self.read(
            Message.metric("g", resource: [("rack", "a"), ("t", "x")], points: [Message.point(1.5, [("t", "y")])])
                + Message.metric("total", .sum(isDelta: false), points: [Message.point(7)])
                + Message.metric("change", .sum(isDelta: true, isMonotonic: false), points: [integer + node]))
        #expect(push.series.map(\.text) == ["g{rack=a,t=y} 1.5", "total{} 7.0", "change{node_id=5} -2.0"])
        #expect(push.series.map(\.isCounter) == [false, true, false])
        #expect(push.series.map(\.isDelta) == [false, false, true])
        #expect(push.droppedCount == 0)
    }

    @Test("metrics that are not subscribed, and points without a finite value, are left out without being counted")
    func leftOut() throws {
        let notRecorded = Message.point(1) + [0x40, 1]
        let push = try self.read(
            Message.metric("a.x", points: [Message.point(.nan), Message.point(-.infinity), [], notRecorded])
                + Message.metric("b.x", points: [Message.point(1)]), metrics: "a.")
        #expect(push == PushedMetrics())
    }

    @Test("series that Prometheus could not tell apart are kept once")
    func repeated() throws {
        let attributes: [[(String, String)]] = [[("a.b", "1")], [("A_b", "1")], [("a_b", "1"), ("empty", "")]]
        let push = try self.read(Message.metric("m", points: attributes.map { Message.point(1, $0) }))
        #expect(push.series.map(\.text) == ["m{a_b=1} 1.0"])
        #expect(push.droppedCount == 2)
    }

    @Test("texts have no control characters, and names of attributes only what a label may have")
    func texts() throws {
        let push = try self.read(Message.metric("a\nb", points: [Message.point(1, [("x\"} 1", "é\r\u{2028}\"")])]))
        #expect(push.series.map(\.text) == ["a\u{FFFD}b{x___1=é\u{FFFD}\u{FFFD}\"} 1.0"])
    }

    @Test("a point beyond a limit is dropped and counted, and one at the limit is kept")
    func limits() throws {
        func attributes(_ count: Int) -> [(String, String)] { (0..<count).map { ("a\($0)", "v") } }
        func long(_ count: Int) -> String { String(repeating: "x", count: count) }
        let kept = [
            Message.metric(long(1024), points: [Message.point(1)]),
            Message.metric("m", resource: attributes(16), points: [Message.point(1)]),
        ]
        let dropped = [
            Message.metric(long(1025), points: [Message.point(1)]), Message.metric("", points: [Message.point(1)]),
            Message.metric("m", points: [Message.point(1, [("a", long(1023))])]),
            Message.metric("m", resource: attributes(16), points: [Message.point(1, [("b", "v")])]),
            Message.metric("m" + String(repeating: "\u{301}", count: 40), points: [Message.point(1)]),
            Message.metric("negative", .sum(isDelta: false), points: [Message.point(-1)]),
            Message.metric("histogram", .histogram, points: [[]]),
        ]
        let push = try self.read((dropped + kept).flatMap(\.self))
        #expect((push.series.count, push.droppedCount) == (kept.count, dropped.count))
        let many = try self.read(Message.metric("m", points: (0..<2005).map { Message.point(1, [("n", "\($0)")]) }))
        #expect((many.series.count, many.droppedCount) == (2000, 5))
    }

    /// 480 bytes: twenty times the gauge `a`. From Python's gzip, python-snappy 0.7, lz4 4.4 and zstandard 0.25.
    private static let compressed = [
        "1f8b0800000000000203e312e36210121212e0624cd4e2e6e2546400831ff65ca3e2c3421c00297e326de0010000",
        "e003400a160a00121212100a01612a0b0a092100050104f83ffe1800fe1800fe1800fe1800fe1800fe1800fe18001118",
        "04224d186840e0010000000000009b22000000f1020a160a00121212100a01612a0b0a09210001002ff83f1800ffb150000000f83f00000000",
        "28b52ffd60e000e50000980a160a00121212100a01612a0b0a092100f83f0200c53b152e8025",
    ]

    @Test("every codec is read, up to the limit of the decompressed size", arguments: 1...4)
    func codecs(codec: Int) throws {
        let digits = Array(Self.compressed[codec - 1])
        let bytes = stride(from: 0, to: digits.count, by: 2).compactMap {
            UInt8(String(digits[$0...$0 + 1]), radix: 16)
        }
        #expect(try self.read(bytes, compression: Int8(codec), bytesMax: 480).series.map(\.text) == ["a{} 1.5"])
        #expect(throws: PushedMetrics.Refusal(code: .telemetryTooLarge)) {
            try self.read(bytes, compression: Int8(codec), bytesMax: 479)
        }
        #expect(throws: PushedMetrics.Refusal(code: .invalidRecord)) {
            try self.read(Array(bytes.prefix(20)), compression: Int8(codec))
        }
        #expect(try self.read([], compression: Int8(codec)) == PushedMetrics())
    }

    @Test("an unknown codec, a large push and damaged bytes are refused")
    func refusals() {
        let bytes = Message.metric("m", points: [Message.point(1)])
        for codec in [-1, 5] as [Int8] {
            #expect(throws: PushedMetrics.Refusal(code: .unsupportedCompressionType)) {
                try self.read(bytes, compression: codec)
            }
        }
        #expect(throws: PushedMetrics.Refusal(code: .telemetryTooLarge)) {
            try self.read(bytes, bytesMax: bytes.count - 1)
        }
        for count in 1..<bytes.count {
            #expect(throws: PushedMetrics.Refusal(code: .invalidRecord)) { try self.read(Array(bytes.prefix(count))) }
        }
    }
}

extension ClientSeries {
    var text: String {
        "\(self.key.name){\(self.key.attributes.map { "\($0.name)=\($0.value)" }.joined(separator: ","))} \(self.value)"
    }
}
