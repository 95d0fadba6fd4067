import Foundation
import System
import Testing

@Suite("Log output")
struct LogSinkTests {
    @Test("only enabled levels are written, and values of others are not computed")
    func levels() throws {
        let pipe = Pipe()
        let levels = try LogLevels(parsing: "warn,raft=debug")
        let sink = LogSink(descriptor: pipe.fileHandleForWriting.fileDescriptor, levels: levels)
        func never() -> String {
            Issue.record("worked out a line that is not written")
            return ""
        }
        sink.logger("network").info("\(never())")
        sink.logger("network").warn("closed")
        sink.logger("raft").debug("vote")
        sink.logger("raft").trace("\(never())")
        Logger.disabled.error("\(never())")
        try pipe.fileHandleForWriting.close()
        let text = try #require(String(data: pipe.fileHandleForReading.readToEnd() ?? Data(), encoding: .utf8))
        let lines = text.split(separator: "\n").map { $0.drop { $0 != " " }.dropFirst() }
        #expect(lines == ["WARN network closed", "DEBUG raft vote"])
    }

    @Test("a line that the writer refuses is dropped, and the next deferred line contains the number")
    func deferredWrites() throws {
        let pipe = Pipe()
        let sink = LogSink(descriptor: pipe.fileHandleForWriting.fileDescriptor)
        #expect(!sink.isFile)
        sink.deferWrites { _ in false }
        sink.logger("node").info("refused")
        sink.deferWrites { write in
            write()
            return true
        }
        sink.logger("node").info("deferred")
        sink.awaitDeferredWrites()
        sink.deferWrites(to: nil)
        sink.logger("node").info("direct")
        try pipe.fileHandleForWriting.close()
        let text = try #require(String(data: pipe.fileHandleForReading.readToEnd() ?? Data(), encoding: .utf8))
        let lines = text.split(separator: "\n").map { $0.drop { $0 != " " }.dropFirst() }
        #expect(lines == ["INFO node deferred lost_lines=1", "INFO node direct"])
    }

    @Test("the writer reports dropped lines when it has caught up")
    func droppedBehindLastLine() throws {
        let pipe = Pipe()
        let sink = LogSink(descriptor: pipe.fileHandleForWriting.fileDescriptor)
        sink.deferWrites { write in
            sink.deferWrites { _ in false }
            sink.logger("node").info("refused")
            write()
            return true
        }
        sink.logger("node").info("waited")
        try pipe.fileHandleForWriting.close()
        let text = try #require(String(data: pipe.fileHandleForReading.readToEnd() ?? Data(), encoding: .utf8))
        let lines = text.split(separator: "\n").map { $0.drop { $0 != " " }.dropFirst() }
        #expect(lines == ["INFO node waited", "WARN node dropped log lines lost_lines=1"])
    }

    @Test("a full pipe drops lines without blocking, and the next line contains their number")
    func fullPipe() throws {
        let pipe = Pipe()
        let sink = LogSink(descriptor: pipe.fileHandleForWriting.fileDescriptor)
        let logger = sink.logger("network")
        let filler = String(repeating: "x", count: 1500)
        while sink.lostLines == 0 { logger.info("filled", ["with": "\(filler)", "and": "\(filler)"]) }
        logger.info("filled")
        let lost = sink.lostLines
        #expect(lost >= 1)
        _ = pipe.fileHandleForReading.availableData
        logger.info("drained")
        #expect(sink.lostLines == 0)
        try pipe.fileHandleForWriting.close()
        let text = String(data: try pipe.fileHandleForReading.readToEnd() ?? Data(), encoding: .utf8)
        #expect(text?.hasSuffix("INFO network drained lost_lines=\(lost)\n") == true)
    }

    @Test("lines of different threads are not mixed")
    func threads() async throws {
        let url = FileManager.default.temporaryDirectory.appendingPathComponent("apus-log-\(UUID().uuidString)")
        try Data().write(to: url)
        defer { unlink(url.path) }
        let file = try FileHandle(forWritingTo: url)
        let sink = LogSink(descriptor: file.fileDescriptor)
        await withTaskGroup(of: Void.self) { group in
            for writer in 0..<4 {
                group.addTask {
                    let logger = sink.logger("s\(writer)")
                    for index in 0..<250 { logger.info("wrote", ["index": LogValue(index)]) }
                }
            }
        }
        let lines = try String(contentsOf: url, encoding: .utf8).split(separator: "\n")
        let facts = lines.map { $0.drop { $0 != " " } }.sorted()
        let expected = (0..<4).flatMap { writer in (0..<250).map { " INFO s\(writer) wrote index=\($0)" } }
        #expect(facts.map(String.init) == expected.sorted())
    }

    @Test("invalid levels are reported", arguments: ["", "loud", "info,", "=debug", "raft="])
    func malformed(text: String) {
        #expect(throws: LogLevels.Malformed.self) { try LogLevels(parsing: text) }
    }

    @Test("levels are case-insensitive")
    func parsing() throws {
        #expect(try LogLevels(parsing: "INFO,raft=Debug") == LogLevels(.info, bySubsystem: ["raft": .debug]))
    }
}
