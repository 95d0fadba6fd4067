import Core

/// Kafka's rules for topic names.
package enum TopicName {
    /// The maximum length, so that `name-partition.uuid-delete` is a valid file name.
    static let lengthMax = TopicPartition.topicLengthMax
    /// The topic of the metadata log. It cannot be created.
    package static let clusterMetadata = "__cluster_metadata"

    package static func isValid(_ name: String) -> Bool { self.problem(with: name) == nil }

    /// Kafka's error message for an invalid name; nil if it is valid.
    static func problem(with name: String) -> String? {
        let reason: String
        if name.isEmpty {
            reason = "the empty string is not allowed"
        } else if name == "." || name == ".." {
            reason = "'\(name)' is not allowed"
        } else if name.utf16.count > Self.lengthMax {
            reason = "the length of '\(name)' is longer than the max allowed length \(Self.lengthMax)"
        } else if !name.utf8.allSatisfy(Self.isAllowed) {
            reason = "'\(name)' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
        } else {
            return nil
        }
        return "Topic name is invalid: \(reason)"
    }

    /// Throws if the folder of a partition would have a longer name than file systems allow. A new topic has too few
    /// partitions for that.
    static func checkFolder(of topic: String, partition: Int32) throws(ControllerError) {
        guard "\(topic)-\(partition)".utf8.count > 255 else { return }
        throw ControllerError(
            .invalidPartitions,
            "The folder of partition \(partition) would have a name of more than 255 characters. Use fewer partitions, "
                + "or a topic with a shorter name.")
    }

    /// Whether the name contains `.` or `_`, which are the same in metric names.
    static func hasCollisionCharacter(_ name: String) -> Bool {
        name.utf8.contains { $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: "_") }
    }

    /// The name with `.` replaced by `_`. Topics with the same result collide.
    static func collisionKey(_ name: String) -> String {
        String(decoding: name.utf8.map { $0 == UInt8(ascii: ".") ? UInt8(ascii: "_") : $0 }, as: UTF8.self)
    }

    private static func isAllowed(_ character: UInt8) -> Bool {
        switch character {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "_"), UInt8(ascii: "-"):
            true
        default: false
        }
    }
}
