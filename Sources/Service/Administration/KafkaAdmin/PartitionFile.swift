package import Client
package import Core

/// Reads the JSON files of Kafka's tools, which list partitions or topics. All functions throw `invalidArgument`.
package enum PartitionFile {
    /// The file of `kafka-leader-election`: `{"partitions": [{"topic": "a", "partition": 0}]}`.
    package static func partitions(in json: JSONValue) throws(ClientError) -> [TopicPartition] {
        try self.entries(in: json).map(\.partition)
    }

    /// The file of `kafka-delete-records`: each partition has an `offset`, which is -1 for all records.
    package static func cutoffs(in json: JSONValue) throws(ClientError) -> [TopicPartition: RecordCutoff] {
        var cutoffs: [TopicPartition: RecordCutoff] = [:]
        for (partition, entry) in try self.entries(in: json) {
            guard let offset = entry["offset"]?.integer, offset >= -1 else {
                throw ClientError(.invalidArgument, "\(partition) needs an \"offset\", or -1 for all records")
            }
            cutoffs[partition] = offset == -1 ? .all : .offset(Offset(offset))
        }
        return cutoffs
    }

    /// The file of `kafka-reassign-partitions --generate`: `{"topics": [{"topic": "a"}]}`.
    package static func topics(in json: JSONValue) throws(ClientError) -> [String] {
        try self.list("topics", in: json).enumerated().map { index, entry throws(ClientError) in
            guard let name = entry["topic"]?.string else {
                throw ClientError(.invalidArgument, "entry \(index + 1) of \"topics\" needs a \"topic\"")
            }
            return name
        }
    }

    /// The entries of `partitions`. Each partition occurs once.
    static func entries(in json: JSONValue) throws(ClientError) -> [(partition: TopicPartition, entry: JSONValue)] {
        var seen: Set<TopicPartition> = []
        return try self.list("partitions", in: json).enumerated().map { index, entry throws(ClientError) in
            guard let topic = entry["topic"]?.string, let number = self.number(entry["partition"]) else {
                throw ClientError(
                    .invalidArgument,
                    "entry \(index + 1) of \"partitions\" needs a \"topic\" and a \"partition\" from 0 to \(Int32.max)")
            }
            let partition = TopicPartition(topic: topic, partition: PartitionIndex(number))
            guard seen.insert(partition).inserted else {
                throw ClientError(.invalidArgument, "\(partition) is listed twice")
            }
            return (partition, entry)
        }
    }

    /// A partition index or a broker id; nil for other values.
    static func number(_ json: JSONValue?) -> Int32? {
        json?.integer.flatMap { $0 >= 0 ? Int32(exactly: $0) : nil }
    }

    private static func list(_ name: String, in json: JSONValue) throws(ClientError) -> [JSONValue] {
        if let version = json["version"], version != .integer(1) {
            throw ClientError(.invalidArgument, "version \(version.text) is not supported; expected 1")
        }
        guard let entries = json[name]?.array, !entries.isEmpty else {
            throw ClientError(.invalidArgument, "expected an object with a list \"\(name)\" that is not empty")
        }
        return entries
    }
}
