extension BrokerConfigs {
    /// The configs of inspection and alerts. All brokers of a cluster should have the same values.
    static let inspection: [ConfigKey] = [
        ConfigKey(
            "apus.inspection.enable", .boolean, nil, .medium,
            "Whether the cluster checks itself for problems. It is on by default if server.properties sets a "
                + "management listener, apus.connect.allowed.urls, an edition or a throughput rate."),
        ConfigKey(
            "apus.inspection.interval.ms", .long, "60000", valid: .between(200, 600_000), .low,
            "How often the checks run. With an interval below one minute, checks also report a lasting "
                + "problem proportionally sooner."),
        ConfigKey(
            "apus.inspection.probe.interval.ms", .long, "10000", valid: .between(200, 60_000), .low,
            "How often one broker in each zone tests all brokers by writing and reading a record."),
        ConfigKey(
            "apus.inspection.time.zone", .string, "UTC", valid: .nonEmptyString, .low,
            "The time zone of the days of reports and availability, such as Europe/Berlin."),
        ConfigKey(
            "apus.alert.allowed.urls", .list, "", valid: .list(), .medium,
            "The servers to which alerts may be sent, such as https://hooks.slack.com. If the list is empty, "
                + "no alert leaves the cluster."),
    ]

    /// The receivers of alerts, which can only be set dynamically.
    static let alertReceivers: [ConfigKey] = [
        ConfigKey(
            "apus.alert.receiver.*.url", .password, nil, .medium, update: .clusterWide,
            "Where alerts are sent; * is the name of the receiver. Its origin must be in apus.alert.allowed.urls."),
        ConfigKey(
            "apus.alert.receiver.*.format", .string, "webhook",
            valid: .oneOf(["webhook", "alertmanager", "slack", "dingtalk"]), .medium, update: .clusterWide,
            "The kind of service behind the URL."),
        ConfigKey(
            "apus.alert.receiver.*.secret", .password, nil, .medium, update: .clusterWide,
            "The key that signs the messages to a webhook or to DingTalk."),
        ConfigKey(
            "apus.alert.receiver.*.default", .boolean, "false", .medium, update: .clusterWide,
            "Whether the receiver gets the findings of the cluster's own checks."),
    ]
}
