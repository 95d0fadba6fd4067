/// The minimum level that is logged, by default and for each subsystem.
package struct LogLevels: Hashable, Sendable {
    package var standard: LogLevel
    package var bySubsystem: [String: LogLevel]

    package init(_ standard: LogLevel = .info, bySubsystem: [String: LogLevel] = [:]) {
        self.standard = standard
        self.bySubsystem = bySubsystem
    }

    /// An invalid list of levels.
    package struct Malformed: Error, Hashable, Sendable, CustomStringConvertible {
        package var part: String

        package var description: String {
            let names = LogLevel.allCases.map { "\($0)" }.joined(separator: ", ")
            return "'\(self.part)' is not a level: expected LEVEL or SUBSYSTEM=LEVEL with one of \(names)"
        }
    }

    /// Parses `info`, `info,raft=debug` or `raft=debug`.
    package init(parsing text: String) throws(Malformed) {
        self.init()
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let sides = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard let name = sides.last, let level = LogLevel(name: String(name)) else {
                throw Malformed(part: String(part))
            }
            if sides.count == 1 {
                self.standard = level
            } else if sides[0].isEmpty {
                throw Malformed(part: String(part))
            } else {
                self.bySubsystem[String(sides[0])] = level
            }
        }
    }

    /// The minimum level of a subsystem, or the level of one of `KafkaLoggers`.
    ///
    /// A subsystem without a level of its own has the lowest one that was set for its loggers in Kafka.
    package func level(of subsystem: String) -> LogLevel {
        func set(_ names: [String]) -> LogLevel? { names.compactMap { self.bySubsystem[$0] }.min() }
        let loggers = KafkaLoggers.bySubsystem[subsystem] ?? []
        return set([subsystem]) ?? set(loggers)
            ?? set(
                KafkaLoggers.parents.filter { parent in (loggers + [subsystem]).contains { $0.hasPrefix("\(parent).") }
                })
            ?? self.standard
    }
}

/// The level of a log line.
package enum LogLevel: Int, Hashable, Sendable, Comparable, CaseIterable {
    /// Individual steps, for debugging.
    case trace
    /// Reasons for decisions.
    case debug
    /// Normal operation.
    case info
    /// A problem that the node handles itself.
    case warn
    /// A failure that an operator must handle.
    case error
    /// No line has this level, so it silences a subsystem.
    case fatal

    /// The level with this name, in upper or lower case.
    package init?(name: String) {
        guard let found = Self.allCases.first(where: { "\($0)" == name.lowercased() }) else { return nil }
        self = found
    }

    package static func < (lhs: LogLevel, rhs: LogLevel) -> Bool { lhs.rawValue < rhs.rawValue }
}
