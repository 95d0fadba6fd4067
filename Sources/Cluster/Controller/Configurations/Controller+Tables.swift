import Core
import Metadata

extension Controller {
    /// Whether compaction may pass the table earlier than before. Leaders must learn that even if the change is undone.
    static func interruptsTableHold(changingFrom old: [String: String], to new: [String: String]) -> Bool {
        let (before, after) = (TableConfig(old), TableConfig(new))
        return before.isOn && (!after.isOn || after.holdMilliseconds < before.holdMilliseconds)
    }

    static func checkTable(of topic: TopicImage, growingTo count: Int32, in image: MetadataImage)
        throws(ControllerError)
    {
        guard Int(count) > TableFeature.partitionsMax, image.tableConfig(ofTopic: topic.name).isOn else { return }
        throw ControllerError(
            .invalidPartitions,
            "A topic with a table has at most \(TableFeature.partitionsMax) partitions. Add fewer, or set apus.table=off."
        )
    }

    /// Checks the table of a topic with new configs. It can always be switched off.
    static func checkTable(
        of topic: String, changingFrom old: [String: String], to new: [String: String], in draft: inout RecordDraft
    ) throws(ControllerError) {
        guard new[TableConfig.holdChangeKey] == old[TableConfig.holdChangeKey] else {
            throw ControllerError(.invalidConfig, "Unknown topic config name: \(TableConfig.holdChangeKey)")
        }
        guard new[TableConfig.key] != nil else { return }
        let (before, after) = (TableConfig(old), TableConfig(new))
        guard after.isOn else { return }
        if before.isOn, before.mode != after.mode {
            throw ControllerError(
                .invalidConfig,
                "\(topic) has apus.table=\(before.mode.rawValue), and the mode of a table cannot change. "
                    + "Set apus.table=off first. Unless the table was created with \(after.mode.rawValue), you must then "
                    + "run 'apus tables rebuild'."
            )
        }
        if after.isKeyed, let terms = new[TableConfig.partitionKey], terms.trimmed != TableConfig.keyedPartitioning {
            throw ControllerError(
                .invalidConfig,
                "A table with upserts is partitioned by _kafka_partition only. Remove \(TableConfig.partitionKey).")
        }
        if after.isKeyed, let retention = new[TableConfig.retentionKey], Int64(retention.trimmed) != -1 {
            throw ControllerError(
                .invalidConfig,
                "A table with upserts keeps each row until its key is deleted. Remove \(TableConfig.retentionKey).")
        }
        if after.mode == .debezium, after.values == .bytes {
            throw ControllerError(
                .invalidConfig, "apus.table=debezium must decode its envelopes. Remove \(TableConfig.valuesKey)=bytes.")
        }
        guard !before.isOn, let refusal = draft.refusal(ofNewTable: topic) else { return }
        throw ControllerError(.invalidConfig, "\(topic) cannot have a table: \(refusal).")
    }
}

extension RecordDraft {
    /// Keeps `tables` current, so that a request with many topics visits all configs only once.
    mutating func noteTable(of topic: String) {
        let name = TableConfig.foldedName(ofTopic: topic)
        if self.image.tableConfig(ofTopic: topic).isOn {
            self.tables?[name] = topic
        } else if self.tables?[name] == topic {
            self.tables?[name] = nil
        }
    }

    fileprivate mutating func refusal(ofNewTable topic: String) -> String? {
        if topic.hasPrefix("__") || InternalTopic.isInternal(topic) { return "its name is that of an internal topic" }
        guard self.image.topic(named: topic)?.partitions.count ?? 0 <= TableFeature.partitionsMax else {
            return "it has more than \(TableFeature.partitionsMax) partitions; copy its records to a topic with fewer"
        }
        if let refusal = TableFeature.refusal(in: self.image) { return refusal }
        if self.tables == nil {
            self.tables = [:]
            for other in self.image.tableTopics { self.noteTable(of: other.name) }
        }
        let others: [String: String] = self.tables ?? [:]
        guard others.count < TableFeature.countMax else {
            return "the cluster has reached its limit of \(TableFeature.countMax) tables; switch another one off"
        }
        guard others.count < self.tableCountMax else {
            return "your account has used its share of the cluster's tables; switch another one off, or ask an operator"
        }
        guard others[TableConfig.foldedName(ofTopic: topic)] != nil else { return nil }
        return "the name of another table differs only in case, which some readers ignore; use another topic name"
    }
}

extension TableConfig {
    fileprivate static func foldedName(ofTopic topic: String) -> String { Self.tableName(ofTopic: topic).lowercased() }
}
