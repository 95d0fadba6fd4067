import Core

/// Validates the configs of tiered and cloud topics. Source of the messages: Kafka 4.3, `LogConfig`.
struct TopicStorageCheck {
    /// The topic's own configs after the change and before it.
    let overrides: [String: String]
    let previous: [String: String]
    let layers: ConfigLayers

    var refusal: String? {
        let storage = TopicStorage(overrides: self.overrides)
        guard storage != .local || TopicStorage(overrides: self.previous) == .tiered else { return nil }
        let values = TopicConfiguration(layers: self.layers, overrides: self.overrides)
        switch storage {
        case .local:
            guard !TopicStorage.deletesRemoteRecords(overrides: self.overrides) else { return nil }
            return "It is invalid to disable remote storage without deleting remote data. If you want to keep the "
                + "remote data and turn to read only, please set "
                + "`remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable remote storage "
                + "and delete all remote data, please set "
                + "`remote.storage.enable=false,remote.log.delete.on.disable=true`."
        case .tiered:
            guard TieringConfiguration.allowsTieredTopics(self.layers) else {
                return "Tiered Storage functionality is disabled in the broker. "
                    + "Topic cannot be configured with remote log storage."
            }
        case .cloud:
            let isOff = self.overrides["remote.storage.enable"]?.trimmed.lowercased() == "false"
            guard !isOff, !values.remoteLogCopyDisable else {
                return "A topic with apus.storage=cloud keeps its records in the object store, so it cannot have "
                    + (isOff ? "remote.storage.enable=false." : "remote.log.copy.disable=true.")
            }
        }
        let limits = [
            (unit: "bytes", local: values.localRetentionBytes, total: values.log.retentionBytes),
            (unit: "ms", local: values.localRetentionMs, total: values.log.retentionMilliseconds),
        ].filter { $0.local != TopicConfiguration.totalRetention }
        for (unit, local, total) in limits where total >= 0 && (local < 0 || local > total) {
            let rule =
                local < 0
                ? "be -1 as retention.\(unit) value is set as \(total)."
                : "be more than retention.\(unit) property value: \(total)"
            return "Invalid value \(local) for configuration local.retention.\(unit): Value must not \(rule)"
        }
        guard values.remoteLogCopyDisable, let unit = limits.first(where: { $0.local != $0.total })?.unit else {
            return nil
        }
        return "When `remote.log.copy.disable` is set to true, the `local.retention.\(unit)` and `retention.\(unit)` "
            + "must be set to the identical value because there will be no more logs copied to the remote storage."
    }
}
