import API
package import Administration
import Client
package import Configuration
package import Core
import Replication
import System

/// The configs of throughput in a running cluster. Needs DescribeConfigs on the cluster, and AlterConfigs to change them.
package struct ThroughputSettings: Sendable {
    private let admin: Admin
    private let settings: [String: DescribedSetting]

    /// The rates that can be set, by their names in the API.
    package enum Rate: String, CaseIterable, Sendable {
        case produceReserved = "produce_reserved"
        case produceCeiling = "produce_ceiling"
        case fetchReserved = "fetch_reserved"
        case fetchCeiling = "fetch_ceiling"

        var key: String {
            switch self {
            case .produceReserved: ThroughputConfiguration.produceReservedKey
            case .produceCeiling: ThroughputConfiguration.produceCeilingKey
            case .fetchReserved: ThroughputConfiguration.fetchReservedKey
            case .fetchCeiling: ThroughputConfiguration.fetchCeilingKey
            }
        }
    }

    /// Asks a broker, because only that also knows the values in its file.
    package init(_ admin: Admin, broker: NodeID? = nil) async throws {
        let asked = if let broker { broker } else { try await admin.describeCluster().brokers.first?.node ?? .none }
        let outcome = try await admin.settings(of: [.broker(asked)]).first
        if let error = outcome?.error { throw error }
        self.admin = admin
        self.settings = Dictionary((outcome?.value ?? []).map { ($0.name, $0) }) { $1 }
        guard self.settings[ThroughputConfiguration.schedulesKey] != nil else {
            throw APIError.conflict("broker \(asked) has no elastic throughput; it needs a current version of Apus")
        }
    }

    package var configuration: ThroughputConfiguration { ThroughputConfiguration { self.settings[$0]?.value } }

    /// Sets values for all brokers. Nil removes a value, so that the one in `server.properties` applies, if any.
    ///
    /// - Throws: `APIError` if a reserved rate would be above its ceiling.
    package func change(edition: Edition??, rates: [Rate: Int64?]) async throws {
        var values = Dictionary(uniqueKeysWithValues: rates.map { ($0.key.key, $0.value?.description) })
        if let edition { values.updateValue(edition?.rawValue, forKey: ThroughputConfiguration.editionKey) }
        guard !values.isEmpty else { throw APIError.invalid("nothing to change; give an edition or a rate") }
        let next = ThroughputConfiguration { values[$0] ?? self.settings[$0]?.value }
        for (limits, reserved, ceiling) in [
            (next.produce, Rate.produceReserved, Rate.produceCeiling), (next.fetch, .fetchReserved, .fetchCeiling),
        ] where rates[reserved] != nil || rates[ceiling] != nil {
            guard let low = limits.reserved, let high = limits.ceiling, low > high else { continue }
            throw APIError.invalid(
                "the reserved rate \(low) would be above the ceiling \(high)",
                field: (rates[ceiling] == nil ? reserved : ceiling).rawValue)
        }
        let changes = values.sorted { $0.key < $1.key }.map { SettingChange($1 == nil ? .delete : .set, $0, $1) }
        try await self.admin.alter(.allBrokers, changes)
    }

    /// - Parameter fields: as for `ThroughputSchedule`. Weekdays may also be written as `Monday,Friday` or `mon-fri`.
    /// - Throws: `APIError` with the field that is invalid.
    package func addSchedule(_ fields: [String: String]) async throws {
        var fields = fields
        fields["on"] = fields["on"].map { Self.weekdays(in: $0) ?? $0.lowercased() }
        let entries: [String]
        do throws(ThroughputSchedule.Refusal) {
            let schedule = try ThroughputSchedule(fields: fields)
            entries = self.entries + [schedule.description]
            var configuration = ThroughputConfiguration()
            configuration.schedules = try ThroughputSchedule.list(entries).suffix(1)
            let plan = ThroughputPlan(configuration, zonesIn: PosixFileSystem())
            guard plan.ignoredSchedules.isEmpty else {
                throw .init("zone", "\(schedule.zone) is not in /usr/share/zoneinfo")
            }
            guard plan.period(of: schedule, at: self.admin.cluster.wallTime) != nil else {
                throw .init("on", "is in the past")
            }
        } catch {
            throw APIError.invalid(error.reason, field: error.field)
        }
        // Appending keeps what another client adds meanwhile. Entries from the file would be hidden, so they go along.
        try await self.alterSchedules(.append, entries)
    }

    package func removeSchedule(named name: String) async throws {
        guard let index = self.configuration.schedules.firstIndex(where: { $0.name == name }) else {
            throw APIError.notFound("there is no schedule '\(name.excerpt)'", field: "name")
        }
        var entries = self.entries
        let removed = entries.remove(at: index)
        let isInFile = self.settings[ThroughputConfiguration.schedulesKey]?.source == .file
        try await isInFile ? self.alterSchedules(.set, entries) : self.alterSchedules(.subtract, [removed])
    }

    /// A list of weekdays and their ranges in the notation of the config; nil for other text.
    private static func weekdays(in text: String) -> String? {
        let names = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"]
        var days: [Substring] = []
        for part in text.lowercased().split(omittingEmptySubsequences: false, whereSeparator: ",+".contains) {
            let ends = part.split(separator: "-", omittingEmptySubsequences: false).map { String($0).trimmed }
            let indices = ends.compactMap { end in names.firstIndex { $0 == end || $0.prefix(3) == end } }
            guard let first = indices.first, let last = indices.last, indices.count == ends.count, ends.count <= 2
            else { return nil }
            days += (first...(last < first ? last + 7 : last)).map { names[$0 % 7].prefix(3) }
        }
        return days.joined(separator: "+")
    }

    /// The schedules as they are written in the config.
    private var entries: [String] {
        (self.settings[ThroughputConfiguration.schedulesKey]?.value ?? "").split(separator: ",").map {
            String($0).trimmed
        }
    }

    private func alterSchedules(_ operation: SettingChange.Operation, _ entries: [String]) async throws {
        let change = SettingChange(operation, ThroughputConfiguration.schedulesKey, entries.joined(separator: ","))
        try await self.admin.alter(.allBrokers, [change])
    }
}
