import Synchronization

/// The minimum level of a subsystem, which its loggers share.
final class LogThreshold: Sendable {
    let rawLevel: Atomic<Int>

    init(_ level: LogLevel) {
        self.rawLevel = Atomic(level.rawValue)
    }
}

/// The logger of a subsystem. A disabled level costs one load and one comparison.
package struct Logger: Sendable {
    package let subsystem: String
    private let least: LogThreshold?
    private let sink: LogSink?

    /// Logs to `sink` with the level of the subsystem.
    package init(subsystem: String, sink: LogSink) {
        self.subsystem = subsystem
        self.sink = sink
        self.least = sink.threshold(of: subsystem)
    }

    private init() {
        self.subsystem = ""
        self.sink = nil
        self.least = nil
    }

    /// Logs nothing.
    package static let disabled = Logger()

    /// Whether lines of `level` are logged.
    package func isEnabled(_ level: LogLevel) -> Bool {
        guard let least else { return false }
        return level.rawValue >= least.rawLevel.load(ordering: .relaxed)
    }

    /// Logs `event` with `fields`. Both are evaluated only if `level` is enabled.
    package func log(_ level: LogLevel, _ event: @autoclosure () -> String, _ fields: @autoclosure () -> LogFields) {
        guard let sink, self.isEnabled(level) else { return }
        sink.write(
            LogLine(
                time: LogSink.now(), level: level, subsystem: self.subsystem, event: event(), fields: fields()))
    }

    package func trace(_ event: @autoclosure () -> String, _ fields: @autoclosure () -> LogFields = [:]) {
        self.log(.trace, event(), fields())
    }

    package func debug(_ event: @autoclosure () -> String, _ fields: @autoclosure () -> LogFields = [:]) {
        self.log(.debug, event(), fields())
    }

    package func info(_ event: @autoclosure () -> String, _ fields: @autoclosure () -> LogFields = [:]) {
        self.log(.info, event(), fields())
    }

    package func warn(_ event: @autoclosure () -> String, _ fields: @autoclosure () -> LogFields = [:]) {
        self.log(.warn, event(), fields())
    }

    package func error(_ event: @autoclosure () -> String, _ fields: @autoclosure () -> LogFields = [:]) {
        self.log(.error, event(), fields())
    }
}

/// The fields of a log line, in order.
package struct LogFields: Hashable, Sendable, ExpressibleByDictionaryLiteral {
    package var fields: [Field]

    package struct Field: Hashable, Sendable {
        package var name: String
        package var value: LogValue

        package init(name: String, value: LogValue) {
            self.name = name
            self.value = value
        }
    }

    package init(dictionaryLiteral elements: (String, LogValue)...) {
        self.fields = elements.map { Field(name: $0.0, value: $0.1) }
    }
}

/// The value of a field.
package enum LogValue: Hashable, Sendable {
    case text(String)
    case integer(Int64)
    case double(Double)
    case boolean(Bool)

    /// The description of a value, such as an offset, an epoch or an error.
    package init(_ value: some CustomStringConvertible) {
        self = .text(value.description)
    }

    package init(_ value: some BinaryInteger) {
        self = .integer(Int64(clamping: value))
    }
}

extension LogValue: ExpressibleByStringInterpolation, ExpressibleByIntegerLiteral, ExpressibleByBooleanLiteral,
    ExpressibleByFloatLiteral
{
    package init(stringLiteral value: String) { self = .text(value) }

    package init(integerLiteral value: Int64) { self = .integer(value) }

    package init(booleanLiteral value: Bool) { self = .boolean(value) }

    package init(floatLiteral value: Double) { self = .double(value) }
}
