package import Core

/// A running total of one broker process in one hour. `LedgerReader` chooses among those with the same hour and key.
package struct LedgerEntry: Equatable, Sendable {
    /// The start of the hour in UTC.
    package var hour: Timestamp
    package var key: String
    package var content: Content

    package enum Content: Equatable, Sendable {
        case usage(user: String?, topic: String?, Usage)
        case coverage(Coverage)
    }

    /// How much of an hour a process has counted, and its clients' traffic in each minute.
    package struct Coverage: Equatable, Sendable {
        /// Whether the process has counted until the end of the hour, or until it shut down.
        package var isComplete = false
        /// From the start of the hour; at most 60.
        package var minutes: [Minute] = []
        /// The number of totals that the process has written for the hour; 0 if the record does not have it.
        var totalCount: Int64 = 0
        /// Whether the process writes a sealed copy of each entry when the hour ends.
        var hasSeals = false
    }

    /// Bytes in one minute. A reservation of zero means that there was none.
    package struct Minute: Equatable, Sendable {
        package var bytesIn: Int64 = 0
        package var bytesOut: Int64 = 0
        package var reservedIn: Int64 = 0
        package var reservedOut: Int64 = 0
    }

    package static let hourLength: Int64 = 3_600_000
    private static let sealMark: Character = "="

    /// Whether this is the final value of an entry, under a key of its own that no late write can replace.
    var isSealed: Bool { self.key.first == Self.sealMark }

    var sealed: LedgerEntry { LedgerEntry(hour: self.hour, key: "\(Self.sealMark)\(self.key)", self.content) }

    var unsealed: LedgerEntry {
        self.isSealed ? LedgerEntry(hour: self.hour, key: String(self.key.dropFirst()), self.content) : self
    }

    /// A sealed entry has version 1, so that earlier releases do not count it twice.
    private static func version(of key: String) -> Int64 { key.first == Self.sealMark ? 1 : 0 }

    init(hour: Timestamp, key: String, _ content: Content) {
        (self.hour, self.key, self.content) = (hour, key, content)
    }

    /// `{"version": 0, "user": …, "topic": …, "usage": [in, out, across zones, byte-hours]}` or
    /// `{"version": 0, "complete": …, "totals": …, "seals": …, "minutes": [[in, out, reserved in, reserved out], …]}`
    package var value: JSONValue {
        func numbers(_ values: Int64...) -> JSONValue { .array(values.map { .integer($0) }) }
        switch self.content {
        case .usage(let user, let topic, let usage):
            return .object([
                "version": .integer(Self.version(of: self.key)), "user": user.map { .string($0) } ?? .null,
                "topic": topic.map { .string($0) } ?? .null,
                "usage": numbers(usage.bytesIn, usage.bytesOut, usage.bytesAcrossZones, usage.storedByteHours),
            ])
        case .coverage(let coverage):
            let minutes = coverage.minutes.map { numbers($0.bytesIn, $0.bytesOut, $0.reservedIn, $0.reservedOut) }
            return .object([
                "version": .integer(Self.version(of: self.key)), "complete": .boolean(coverage.isComplete),
                "totals": .integer(coverage.totalCount), "seals": .boolean(coverage.hasSeals),
                "minutes": .array(minutes),
            ])
        }
    }

    /// Nil if the value is damaged or has a later version.
    package init?(hour: Timestamp, key: String, value: JSONValue) {
        func numbers(_ value: JSONValue?) -> [Int64]? {
            guard case .array(let values)? = value else { return nil }
            let numbers = values.prefix(4).compactMap(\.integer).filter { $0 >= 0 }
            return numbers.count == 4 ? numbers : nil
        }
        guard value["version"]?.integer == Self.version(of: key) else { return nil }
        if let amounts = numbers(value["usage"]) {
            let usage = Usage(
                bytesIn: amounts[0], bytesOut: amounts[1], bytesAcrossZones: amounts[2], storedByteHours: amounts[3])
            self.init(hour: hour, key: key, .usage(user: value["user"]?.string, topic: value["topic"]?.string, usage))
            return
        }
        guard case .array(let listed)? = value["minutes"], listed.count <= 60 else { return nil }
        let minutes = listed.compactMap(numbers).map {
            Minute(bytesIn: $0[0], bytesOut: $0[1], reservedIn: $0[2], reservedOut: $0[3])
        }
        guard minutes.count == listed.count else { return nil }
        var coverage = Coverage(isComplete: value["complete"] == .boolean(true), minutes: minutes)
        coverage.totalCount = value["totals"]?.integer ?? 0
        coverage.hasSeals = value["seals"] == .boolean(true)
        self.init(hour: hour, key: key, .coverage(coverage))
    }
}
