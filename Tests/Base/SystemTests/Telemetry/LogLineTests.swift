import Core
import Foundation
import Testing

@testable import System

@Suite("Log lines")
struct LogLineTests {
    private static func line(_ fields: LogFields, time: Timestamp = 1_795_258_800_123) -> LogLine {
        LogLine(time: time, level: .info, subsystem: "raft", event: "elected", fields: fields)
    }

    @Test("a text line contains time, level, subsystem, event and fields")
    func text() {
        let line = Self.line(["epoch": 3, "leader": "node 1", "ratio": 0.5, "unclean": false, "empty": ""])
        let expected =
            "2026-11-21T11:00:00.123Z INFO raft elected epoch=3 leader=\"node 1\" ratio=0.5 unclean=false empty=\"\"\n"
        #expect(String(decoding: line.bytes(.text), as: UTF8.self) == expected)
    }

    @Test("values cannot forge log lines")
    func escapes() {
        let line = Self.line(["client": "a\nb \"c\" \\ \u{1}\r\t"])
        let text = String(decoding: line.bytes(.text), as: UTF8.self)
        #expect(text.hasSuffix("client=\"a\\nb \\\"c\\\" \\\\ \\u0001\\r\\t\"\n"))
        #expect(text.filter { $0 == "\n" }.count == 1)
    }

    @Test("a JSON line has the same content")
    func json() throws {
        let line = Self.line(["epoch": 3, "client": "a\n\"b\"", "ratio": 0.5, "big": .double(.infinity), "ok": true])
        struct Object: Decodable, Equatable {
            var time, level, subsystem, event, client, big: String
            var epoch: Int
            var ratio: Double
            var ok: Bool
        }
        #expect(
            try JSONDecoder().decode(Object.self, from: Data(line.bytes(.json)))
                == Object(
                    time: "2026-11-21T11:00:00.123Z", level: "info", subsystem: "raft", event: "elected",
                    client: "a\n\"b\"", big: "inf", epoch: 3, ratio: 0.5, ok: true))
    }

    @Test(
        "a long value is truncated at a character, and fields that do not fit are omitted",
        arguments: LogFormat.allCases)
    func limit(format: LogFormat) throws {
        let long = String(repeating: "é", count: 5000)
        let bytes = Self.line(["a": "\(long)", "b": "\(long)", "c": "\(long)", "d": 1]).bytes(format)
        #expect(bytes.count <= LogLine.bytesMax)
        let text = try #require(String(validating: bytes, as: UTF8.self))
        #expect(text.contains("é..."))
        #expect(text.contains("d") && !text.contains("c="))
        if format == .json {
            let object = try JSONSerialization.jsonObject(with: Data(bytes)) as? [String: Any]
            #expect(object?.keys.sorted() == ["a", "d", "event", "level", "subsystem", "time"])
        }
    }
}
