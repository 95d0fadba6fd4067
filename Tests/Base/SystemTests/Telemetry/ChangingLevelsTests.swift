import System
import Testing

@Suite("Changing log levels")
struct ChangingLevelsTests {
    @Test("existing loggers follow a change")
    func existing() {
        let sink = LogSink(levels: LogLevels()) { _ in }
        let loggers = [sink.logger("quorum"), sink.logger("storage")]
        sink.changeLevels { $0.bySubsystem["quorum"] = .debug }
        #expect(loggers.map { $0.isEnabled(.debug) } == [true, false])
        sink.changeLevels { $0 = LogLevels(.fatal) }
        #expect(loggers.map { $0.isEnabled(.error) } == [false, false])
    }

    @Test(
        "the loggers of Kafka set the level of their subsystem",
        arguments: [
            ("kafka.log=warn", LogLevel.warn), ("kafka.log=warn,kafka.log.LogCleaner=debug", .debug),
            ("kafka=error", .error),
            ("kafka=trace,kafka.log=warn", .warn), ("kafka.log=trace,storage=error", .error),
            ("kafka.controller=trace", .info),
        ])
    func kafka(text: String, expected: LogLevel) throws {
        #expect(try LogLevels(parsing: text).level(of: "storage") == expected)
    }
}
