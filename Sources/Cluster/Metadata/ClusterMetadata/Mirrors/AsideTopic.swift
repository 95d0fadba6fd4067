package import Core

/// The topics in which a failback keeps the records that only this cluster had. Only the operator deletes them.
package enum AsideTopic {
    package static let prefix = "__aside."
    /// The last header of each record. Its value is the text of an `Origin`.
    package static let header = "apus.aside"

    /// Where a record was in its original partition.
    package struct Origin: Hashable, Sendable {
        /// The divergence. All committed records from here on are kept, and earlier ones only of revoked transactions.
        package var from: Offset
        package var offset: Offset

        package init(from: Offset, offset: Offset) {
            self.from = from
            self.offset = offset
        }

        /// Nil unless the text is `FROM:OFFSET`.
        package init?(text: String) {
            let parts = text.split(separator: ":", omittingEmptySubsequences: false)
            guard parts.count == 2, let from = Int64(parts[0]), let offset = Int64(parts[1]), from >= 0, offset >= 0
            else { return nil }
            self.init(from: Offset(from), offset: Offset(offset))
        }

        package var text: String { "\(self.from):\(self.offset)" }
    }

    /// The aside topic of `topic` in the failback that creates the link with this id. A name that would be too long ends
    /// with a hash.
    package static func name(of topic: String, link: Int64) -> String {
        let name = "\(Self.prefix)\(Self.digits(UInt64(bitPattern: link)).suffix(8)).\(topic)"
        guard name.utf8.count > TopicPartition.topicLengthMax else { return name }
        var hash: UInt64 = 0
        for byte in topic.utf8 {
            var mixer = SeededRandom(seed: hash ^ UInt64(byte))
            hash = mixer.next()
        }
        let suffix = "-" + Self.digits(hash)
        return String(name.prefix(TopicPartition.topicLengthMax - suffix.count)) + suffix
    }

    private static func digits(_ number: UInt64) -> String {
        let digits = String(number, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}
