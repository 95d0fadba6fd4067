import Configuration
import Coordination
import Core
import Metadata
import Replication

/// The settings with which this broker delivers the records of a share group.
struct ShareSettings: Sendable {
    var policy = SharePolicy()
    var isolation = FetchIsolation.lastStable
    var reset = ShareOffsetReset.latest
    var letterTopic: String?
}

/// The broker's defaults for `ShareSettings`, and its limits for the configs of a group.
struct ShareDefaults: Sendable {
    private struct Setting {
        let name: String
        let value: Int64
        let limits: (least: Int64, most: Int64)

        init(_ name: String, _ settings: ConfigSettings, default: String, least: String, most: String) {
            self.name = name
            self.value = settings.integer(`default`)
            self.limits = (settings.integer(least), settings.integer(most))
        }

        /// The limits may have changed since the group's config was set.
        func value(in configs: [String: String]) -> Int64 {
            configs[self.name].flatMap { Int64($0.trimmed) }.map { max(self.limits.least, min($0, self.limits.most)) }
                ?? self.value
        }
    }

    private let lockDuration: Setting
    private let deliveryCountMax: Setting
    private let lockCountMax: Setting

    init(_ settings: ConfigSettings) {
        self.lockDuration = Setting(
            "share.record.lock.duration.ms", settings, default: "group.share.record.lock.duration.ms",
            least: "group.share.min.record.lock.duration.ms", most: "group.share.max.record.lock.duration.ms")
        self.deliveryCountMax = Setting(
            "share.delivery.count.limit", settings, default: "group.share.delivery.count.limit",
            least: "group.share.min.delivery.count.limit", most: "group.share.max.delivery.count.limit")
        self.lockCountMax = Setting(
            "share.partition.max.record.locks", settings, default: "group.share.partition.max.record.locks",
            least: "group.share.min.partition.max.record.locks", most: "group.share.max.partition.max.record.locks")
    }

    func settings(of group: ExactText, _ image: MetadataImage) -> ShareSettings {
        let configs = image.configuration(of: ConfigResource(kind: .group, name: group.text))
        var settings = ShareSettings()
        settings.policy.lockDuration = .milliseconds(self.lockDuration.value(in: configs))
        settings.policy.deliveryCountMax = Int16(clamping: self.deliveryCountMax.value(in: configs))
        settings.policy.lockCountMax = self.lockCountMax.value(in: configs)
        settings.policy.allowsRenewal = configs["share.renew.acknowledge.enable"]?.trimmed.lowercased() != "false"
        settings.letterTopic = DeadLetterConfigKey.topicName(in: configs)
        settings.policy.hasDeadLetters = settings.letterTopic != nil
        settings.policy.keepsJobs = image.isUpgraded
        if let backoff = Self.interval(configs["apus.share.retry.backoff.ms"]) { settings.policy.backoff = backoff }
        if let most = Self.interval(configs["apus.share.retry.backoff.max.ms"]) { settings.policy.backoffMax = most }
        if configs["share.isolation.level"]?.trimmed == "read_uncommitted" { settings.isolation = .highWatermark }
        settings.reset = configs["share.auto.offset.reset"].flatMap { ShareOffsetReset($0.trimmed) } ?? .latest
        return settings
    }

    private static func interval(_ text: String?) -> Interval? {
        guard let text, let milliseconds = Int32(text.trimmed) else { return nil }
        return .milliseconds(Int64(max(0, milliseconds)))
    }
}
