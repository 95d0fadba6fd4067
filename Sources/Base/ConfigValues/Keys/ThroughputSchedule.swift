package import Core

/// A time at which the reserved throughput is higher: one entry of `apus.throughput.schedules`.
///
/// Its text is `name=night on=mon+fri at=02:30 minutes=120 zone=Europe/Berlin produce=200000000 fetch=400000000`.
package struct ThroughputSchedule: Hashable, Sendable, CustomStringConvertible {
    package let name: String
    package let days: Days
    /// The local time of the start, in minutes since midnight.
    package let startMinute: Int32
    /// Elapsed time, also if the clocks change meanwhile.
    package let minutes: Int
    package let zone: String
    /// Bytes per second; nil leaves the reservation as it is.
    package let produce: Int64?
    package let fetch: Int64?

    package enum Days: Hashable, Sendable, CustomStringConvertible {
        case once(CivilDate)
        case daily
        /// From 0 for Monday.
        case weekly(Set<Int>)

        private static let names = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]

        init?(_ text: String) {
            let parts = text.split(separator: "+", omittingEmptySubsequences: false)
            let weekdays = parts.compactMap { Self.names.firstIndex(of: $0.lowercased()) }
            if let date = CivilDate(text) {
                self = .once(date)
            } else if weekdays.count == parts.count {
                self = .weekly(Set(weekdays))
            } else if text == "daily" {
                self = .daily
            } else {
                return nil
            }
        }

        package var description: String {
            switch self {
            case .once(let date): date.description
            case .daily: "daily"
            case .weekly(let days): days.sorted().map { Self.names[$0] }.joined(separator: "+")
            }
        }
    }

    /// Why a schedule is invalid.
    package struct Refusal: Error, Equatable, CustomStringConvertible {
        package let field: String
        package let reason: String

        package init(_ field: String, _ reason: String) { (self.field, self.reason) = (field, reason) }

        package var description: String { "\(self.field): \(self.reason)" }
    }

    /// Brokers look at every schedule each second.
    package static let countMax = 64
    /// 31 days.
    package static let minutesMax = 44_640
    /// A petabyte per second. Sums over a day and over all brokers do not overflow.
    package static let rateMax: Int64 = 1 << 50

    private static let fieldNames = ["name", "on", "at", "minutes", "zone", "produce", "fetch"]

    /// - Parameter fields: the values by the names in the text.
    package init(fields: [String: String]) throws(Refusal) {
        func field<Value>(_ name: String, _ reason: String, _ read: (String) -> Value?) throws(Refusal) -> Value {
            guard let value = fields[name].flatMap(read) else { throw Refusal(name, reason) }
            return value
        }
        func rate(_ name: String) throws(Refusal) -> Int64? {
            guard fields[name] != nil else { return nil }
            return try field(name, "must be 1 to \(Self.rateMax) bytes per second") {
                Int64($0).flatMap { (1...Self.rateMax).contains($0) ? $0 : nil }
            }
        }
        if let unknown = fields.keys.filter({ !Self.fieldNames.contains($0) }).min() {
            throw Refusal(unknown, "is not one of \(Self.fieldNames.joined(separator: ", "))")
        }
        self.name = try field("name", "must have 1 to 64 ASCII letters, digits, dots, dashes or underscores") { name in
            let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_".contains($0)) }
            return isPlain && (1...64).contains(name.utf8.count) ? name : nil
        }
        self.days = try field("on", "must be daily, weekdays such as mon+fri, or a date such as 2026-11-27", Days.init)
        self.startMinute = try field("at", "must be a time from 00:00 to 23:59") { text in
            let parts = text.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
            guard parts.count == 2, parts[1].count == 2, let hour = Int(digits: parts[0]),
                let minute = Int(digits: parts[1]), hour < 24, minute < 60
            else { return nil }
            return Int32(hour * 60 + minute)
        }
        self.minutes = try field("minutes", "must be 1 to \(Self.minutesMax)") {
            Int($0).flatMap { (1...Self.minutesMax).contains($0) ? $0 : nil }
        }
        self.zone = fields["zone"] ?? "UTC"
        guard TimeZoneRules.path(of: self.zone) != nil else {
            throw Refusal("zone", "must be a name such as Europe/Berlin or UTC")
        }
        (self.produce, self.fetch) = (try rate("produce"), try rate("fetch"))
        guard self.produce != nil || self.fetch != nil else { throw Refusal("produce", "is required without fetch") }
    }

    package init(_ text: String) throws(Refusal) {
        var fields: [String: String] = [:]
        for word in text.split(separator: " ") {
            let name = String(word.prefix { $0 != "=" })
            guard fields.updateValue(String(word.dropFirst(name.count + 1)), forKey: name) == nil else {
                throw Refusal(name, "is given twice")
            }
        }
        try self.init(fields: fields)
    }

    /// Reads the entries of the config.
    package static func list(_ entries: [String]) throws(Refusal) -> [ThroughputSchedule] {
        guard entries.count <= Self.countMax else {
            throw Refusal("name", "a cluster has at most \(Self.countMax) schedules")
        }
        var schedules: [ThroughputSchedule] = []
        for entry in entries {
            let schedule = try ThroughputSchedule(entry)
            guard !schedules.contains(where: { $0.name == schedule.name }) else {
                throw Refusal("name", "a schedule \(schedule.name) exists already")
            }
            schedules.append(schedule)
        }
        return schedules
    }

    /// `02:30`
    package var start: String { UTCTime.hourAndMinute(Int64(self.startMinute) * 60) }

    package var description: String {
        let values = [
            self.name, "\(self.days)", self.start, "\(self.minutes)", self.zone, self.produce?.description,
            self.fetch?.description,
        ]
        return zip(Self.fieldNames, values).compactMap { name, value in value.map { "\(name)=\($0)" } }
            .joined(separator: " ")
    }
}
