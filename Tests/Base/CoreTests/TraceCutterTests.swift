import Core
import Testing

struct TraceCutterTests {
    private let marks = String(repeating: "\u{301}", count: 36)

    /// The result for a text that arrives in parts.
    private func cut(_ text: String, partBytes: Int = 16_384) -> [UInt8] {
        let bytes = Array(text.utf8)
        var cutter = TraceCutter()
        var result: [UInt8] = []
        for start in stride(from: 0, to: bytes.count, by: partBytes) {
            result += cutter.take(Array(bytes[start..<min(start + partBytes, bytes.count)]))
        }
        return result
    }

    /// What remains of a trace, which is given with JSON's escapes.
    private func trace(_ escaped: String) throws -> String {
        try #require(JSONValue(self.cut("{\"trace\": \"\(escaped)\"}"))?["trace"]?.string)
    }

    @Test("an ordinary text is unchanged, however it arrives", arguments: [1, 2, 7, 16_384])
    func unchanged(partBytes: Int) {
        let long = String(repeating: "x", count: 5000)
        let text = """
            {"trace": {"a": "\(long)", "b": ["trace", "\(long)"],
              "trace": "\\na.Error: C:\\\\new \\"é\\"\\n\\tat a.B\\n"}}
            """
        #expect(self.cut(text, partBytes: partBytes) == Array(text.utf8))
    }

    @Test("a line that is too long or unreadable ends early, and the other lines remain")
    func lines() throws {
        let long = String(repeating: "x", count: 3_000_000)
        #expect(try self.trace("a.Error: \(long)\\nend") == "a.Error: \(long.prefix(1991))…\nend")
        for bad in [self.marks, "\\uD83D", "\\uDE00 x"] {
            #expect(try self.trace("a.Error: e\(bad)\\nend") == "a.Error: e…\nend")
        }
        #expect(JSONValue(self.cut("{\"name\": \"e\(self.marks)\"}"))?["name"]?.string == "e…")
    }

    @Test("a trace of many lines keeps its beginning and its last cause")
    func manyLines() throws {
        let frames = String(repeating: "\\n\\tat a.B.c(B.java:1)", count: 5000)
        let kept = try self.trace("a.Error\(frames)\\nCaused by: b.Error\(frames)\\nCaused by: c.Error: full\(frames)")
        #expect(kept.hasPrefix("a.Error\n\tat a.B.c(B.java:1)\n"))
        #expect(kept.hasSuffix("(B.java:1)\n…\nCaused by: c.Error: full"))
        #expect(kept.utf8.count < 40_000)
    }

    @Test("many traces together stay small, and each keeps its cause")
    func manyTraces() throws {
        let lines = String(repeating: "\\n" + String(repeating: "x", count: 1000), count: 40)
        let tasks = [String](repeating: "{\"trace\": \"a.Error\(lines)\\nCaused by: b.Error\"}", count: 200)
        let result = self.cut("[\(tasks.joined(separator: ","))]")
        let traces: [String] = try #require(JSONValue(result)?.array).compactMap { $0["trace"]?.string }
        #expect(result.count < 5 << 20)
        #expect(traces.count == 200)
        #expect(traces.last == "a.Error\n…\nCaused by: b.Error")
    }

    @Test("separators in strings are not counted as values")
    func values() {
        var cutter = TraceCutter()
        _ = cutter.take(Array(#"{"a": [1, 2], "b": ",,[{\",,"}"#.utf8))
        #expect(cutter.valueCount == 4)
    }
}
