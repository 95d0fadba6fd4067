extension BrokerConfigs {
    /// The throughput of the whole cluster. Without these configs, nothing is limited.
    static let throughput: [ConfigKey] = [
        ConfigKey(
            "apus.edition", .string, nil, valid: .oneOf(Edition.allCases.map(\.rawValue)), .medium,
            update: .clusterWide,
            "A preset for the availability target and the default throughput ceilings: basic, standard or "
                + "professional."),
        ConfigKey(
            "apus.throughput.produce.reserved.bytes.per.second", .long, nil, valid: Self.rate, .medium,
            update: .clusterWide,
            "The planned rate of all producers together. Usage reports list traffic above this rate as "
                + "elastic."),
        ConfigKey(
            "apus.throughput.produce.ceiling.bytes.per.second", .long, nil, valid: Self.rate, .medium,
            update: .clusterWide, "The rate at which producers are throttled. It is never below the reserved rate."),
        ConfigKey(
            "apus.throughput.fetch.reserved.bytes.per.second", .long, nil, valid: Self.rate, .medium,
            update: .clusterWide,
            "The planned rate of all consumers together. Usage reports list traffic above this rate as "
                + "elastic."),
        ConfigKey(
            "apus.throughput.fetch.ceiling.bytes.per.second", .long, nil, valid: Self.rate, .medium,
            update: .clusterWide, "The rate at which consumers are throttled. It is never below the reserved rate."),
        ConfigKey(
            "apus.throughput.schedules", .list, "", valid: .throughputSchedules, .low, update: .clusterWide,
            "Times at which the reserved rates are higher. 'apus throughput schedule' changes them."),
    ]

    private static let rate = ConfigValidator.between(1, ThroughputSchedule.rateMax)
}
