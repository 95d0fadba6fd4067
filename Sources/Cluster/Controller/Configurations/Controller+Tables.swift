import ApusCore
import ClusterMetadata

extension Controller {
    /// Checks the table of a topic with new configs. It can always be switched off.
    static func checkTable(
        of topic: String, changingFrom old: [String: String], to new: [String: String], in image: MetadataImage
    ) throws(ControllerError) {
        guard new[TableConfig.key] != nil else { return }
        let (before, after) = (TableConfig(old), TableConfig(new))
        guard after.isOn else { return }
        if before.isOn, before.mode != after.mode {
            throw ControllerError(
                .invalidConfig,
                "The table of \(topic) has apus.table=\(before.mode.rawValue), and a table keeps its mode. Copy the records to another topic."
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
        guard !before.isOn, let refusal = Self.refusal(ofNewTable: topic, in: image) else { return }
        throw ControllerError(.invalidConfig, "\(topic) cannot have a table: \(refusal).")
    }

    private static func refusal(ofNewTable topic: String, in image: MetadataImage) -> String? {
        if topic.hasPrefix("__") || InternalTopic.isInternal(topic) { return "its name is that of an internal topic" }
        if let refusal = TableFeature.refusal(in: image) { return refusal }
        let others = image.tableTopics
        guard others.count < TableFeature.countMax else {
            return "the cluster has reached its limit of \(TableFeature.countMax) tables; switch another one off"
        }
        let name = TableConfig.tableName(ofTopic: topic).lowercased()
        guard others.contains(where: { TableConfig.tableName(ofTopic: $0.name).lowercased() == name }) else {
            return nil
        }
        return "the name of another table differs only in case, which some readers ignore; use another topic name"
    }
}
