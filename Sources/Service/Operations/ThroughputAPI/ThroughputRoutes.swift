package import API
import Configuration
import Core
import Metadata

/// `/apus/v1/throughput`
package struct ThroughputRoutes: Sendable {
    private let leases: LeaseDriver

    private static let tag = "Throughput"
    private static let rate = Input<Int64>.int64(1...ThroughputSchedule.rateMax)

    package init(leases: LeaseDriver) { self.leases = leases }

    package var all: [Route] { [self.show, Self.change, Self.addSchedule, Self.removeSchedule] }

    private var show: Route {
        Route(.get, "/apus/v1/throughput", id: "getThroughput", tag: Self.tag, "Show limits, their use and schedules.")
        { r in
            r.returns(ThroughputReport.output) { call in
                try call.require(.describe, on: .cluster)
                let status = self.leases.status
                return ThroughputReport(status.plan, rates: status.rates, at: call.time)
            }
        }
    }

    private static var change: Route {
        Route(.patch, "/apus/v1/throughput", id: "setThroughput", tag: Self.tag, "Set the edition or rates.") { r in
            let edition = r.field("edition", optional: Input<Edition>.cases())
            let rates = ThroughputSettings.Rate.allCases.map {
                ($0, r.field($0.rawValue, optional: Self.rate, "Bytes per second."))
            }
            let names = (["edition"] + rates.map(\.0.rawValue)).map { (key: $0, value: $0) }
            let unset = r.field(
                "unset", Input<String>.among(names).list(0...names.count), default: [], "The values to remove.")
            return r.returnsNothing { call in
                /// Nil leaves the value as it is.
                func change<Value>(_ name: String, _ value: Value?) throws(APIError) -> Value?? {
                    guard call[unset].contains(name) else { return value.map { $0 } }
                    guard value == nil else { throw .invalid("is both set and unset", field: name) }
                    return .some(nil)
                }
                var changed: [ThroughputSettings.Rate: Int64?] = [:]
                for (rate, field) in rates { changed[rate] = try change(rate.rawValue, call[field]) }
                try await Self.settings(call).change(edition: try change("edition", call[edition]), rates: changed)
            }
        }
    }

    private static var addSchedule: Route {
        Route(
            .post, "/apus/v1/throughput/schedules", id: "addThroughputSchedule", tag: Self.tag,
            "Raise the reserved rates at set times."
        ) { r in
            let name = r.field("name", .text(1...64))
            let days = r.field(
                "on", .text(1...64), "daily, weekdays such as mon+fri or mon-fri, or a date such as 2026-11-27.")
            let start = r.field("at", .text(1...5), "The local time of the start, such as 02:30.")
            let minutes = r.field("minutes", .int(1...ThroughputSchedule.minutesMax), "Elapsed time.")
            let zone = r.field("zone", .text(1...64), default: "UTC", "Such as Europe/Berlin.")
            let produce = r.field("produce", optional: Self.rate, "Bytes per second.")
            let fetch = r.field("fetch", optional: Self.rate, "Bytes per second.")
            return r.returnsNothing { call in
                var fields = ["name": call[name], "on": call[days], "at": call[start], "zone": call[zone]]
                fields["minutes"] = call[minutes].description
                (fields["produce"], fields["fetch"]) = (call[produce]?.description, call[fetch]?.description)
                try await Self.settings(call).addSchedule(fields)
            }
        }
    }

    private static var removeSchedule: Route {
        Route(
            .delete, "/apus/v1/throughput/schedules", id: "removeThroughputSchedule", tag: Self.tag,
            "Remove a schedule."
        ) { r in
            let name = r.query("name", .text(1...64))
            return r.returnsNothing { call in try await Self.settings(call).removeSchedule(named: call[name]) }
        }
    }

    private static func settings(_ call: Call) async throws -> ThroughputSettings {
        try await ThroughputSettings(call.admin, broker: call.node.id)
    }
}
