extension BrokerConfigs {
    /// The metadata quorum.
    static let quorum: [ConfigKey] = [
        ConfigKey(
            "controller.quorum.voters", .list, "", valid: .voters, .high,
            "The static voters of the metadata quorum, as id@host:port entries. Voters in the log override them."),
        ConfigKey(
            "controller.quorum.bootstrap.servers", .list, "", valid: .endpoints, .high,
            "Controllers that a node asks for the leader of the quorum, as host:port entries."),
        ConfigKey(
            "controller.quorum.auto.join.enable", .boolean, "false", .low,
            "Whether a controller adds itself to the voters. It replaces a voter that has the same node id "
                + "and a different directory id."),
        ConfigKey(
            "controller.quorum.election.timeout.ms", .int, "1000", valid: .atLeast(0), .high,
            "How long a candidate waits for votes before a new election."),
        ConfigKey(
            "controller.quorum.fetch.timeout.ms", .int, "2000", valid: .atLeast(0), .high,
            "How long a follower waits for a successful fetch before it starts an election."),
        ConfigKey(
            "controller.quorum.election.backoff.max.ms", .int, "1000", valid: .atLeast(0), .high,
            "The maximum random delay before the next election."),
        ConfigKey(
            "controller.quorum.append.linger.ms", .int, "25", valid: .atLeast(0), .medium,
            "How long the leader collects records before writing them."),
        ConfigKey(
            "controller.quorum.request.timeout.ms", .int, "2000", valid: .atLeast(0), .medium,
            "The timeout of requests between controllers."),
        ConfigKey(
            "controller.quorum.retry.backoff.ms", .int, "20", valid: .atLeast(0), .low,
            "The delay before a request between controllers is retried."),
        ConfigKey(
            "controller.quorum.fetch.max.bytes", .int, "1048576", valid: .atLeast(1), .low,
            "The maximum bytes of a metadata fetch."),
        ConfigKey(
            "controller.quorum.fetch.snapshot.max.bytes", .int, "1048576", valid: .atLeast(1), .low,
            "The maximum bytes of a snapshot fetch."),
        ConfigKey(
            "controller.performance.sample.period.ms", .long, "60000", valid: .atLeast(100), .medium, isInternal: true,
            "How often the controller logs the duration of its events."),
        ConfigKey(
            "controller.performance.always.log.threshold.ms", .long, "2000", valid: .atLeast(0), .medium,
            isInternal: true,
            "Controller events that take longer are always logged."),
    ]
}
