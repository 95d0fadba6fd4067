/// The configs of elastic throughput. They can be changed at runtime, for all brokers together.
package struct ThroughputConfiguration: Hashable, Sendable {
    package var edition: Edition?
    package var produce = Rates()
    package var fetch = Rates()
    package var schedules: [ThroughputSchedule] = []

    /// Bytes per second, from 1 to `ThroughputSchedule.rateMax`; nil if the config is not set.
    package struct Rates: Hashable, Sendable {
        package var reserved: Int64?
        package var ceiling: Int64?

        package init(reserved: Int64? = nil, ceiling: Int64? = nil) {
            (self.reserved, self.ceiling) = (reserved, ceiling)
        }
    }

    package static let editionKey = "apus.edition"
    package static let produceReservedKey = "apus.throughput.produce.reserved.bytes.per.second"
    package static let produceCeilingKey = "apus.throughput.produce.ceiling.bytes.per.second"
    package static let fetchReservedKey = "apus.throughput.fetch.reserved.bytes.per.second"
    package static let fetchCeilingKey = "apus.throughput.fetch.ceiling.bytes.per.second"
    package static let schedulesKey = "apus.throughput.schedules"

    package init() {}

    package init(_ layers: ConfigLayers) { self.init(text: layers.text) }

    /// Invalid values count as missing, because another version may have accepted them.
    ///
    /// - Parameter text: returns the value of a config.
    package init(text: (String) -> String?) {
        func rate(_ name: String) -> Int64? {
            if case .integer(let rate) = ConfigTable.broker.value(of: name, text) { rate } else { nil }
        }
        self.edition = ConfigTable.broker.value(of: Self.editionKey, text).text.flatMap(Edition.init)
        self.produce = Rates(reserved: rate(Self.produceReservedKey), ceiling: rate(Self.produceCeilingKey))
        self.fetch = Rates(reserved: rate(Self.fetchReservedKey), ceiling: rate(Self.fetchCeilingKey))
        guard case .list(let entries) = ConfigTable.broker.value(of: Self.schedulesKey, text) else { return }
        do {
            self.schedules = try ThroughputSchedule.list(entries)
        } catch {
            preconditionFailure("the validator has read the schedules")
        }
    }

    /// Whether any rate is configured.
    package var hasRates: Bool { self.produce != Rates() || self.fetch != Rates() || !self.schedules.isEmpty }
}
