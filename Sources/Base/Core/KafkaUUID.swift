/// A 128-bit identifier in Kafka's format: 16 bytes, most significant first; as text, 22 characters of URL-safe base64
/// without padding.
public struct KafkaUUID: Hashable, Sendable {
    public var high: UInt64
    public var low: UInt64

    @inlinable
    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// All bits zero. Kafka uses it for "none".
    @inlinable
    public static var zero: KafkaUUID { KafkaUUID(high: 0, low: 0) }

    /// The id of the `__cluster_metadata` topic.
    @inlinable
    public static var clusterMetadata: KafkaUUID { KafkaUUID(high: 0, low: 1) }

    /// Creates a version-4 UUID. As in Kafka, its text never begins with `-`, and the reserved values (the first 100)
    /// are never returned.
    public static func random(using generator: inout some RandomNumberGenerator) -> KafkaUUID {
        while true {
            let high = (generator.next() as UInt64) & 0xffff_ffff_ffff_0fff | 0x0000_0000_0000_4000
            let low = (generator.next() as UInt64) & 0x3fff_ffff_ffff_ffff | 0x8000_0000_0000_0000
            let candidate = KafkaUUID(high: high, low: low)
            if !candidate.description.hasPrefix("-") { return candidate }
        }
    }
}

extension KafkaUUID: Comparable {
    public static func < (lhs: KafkaUUID, rhs: KafkaUUID) -> Bool {
        (lhs.high, lhs.low) < (rhs.high, rhs.low)
    }
}

extension KafkaUUID: LosslessStringConvertible {
    /// Parses the 22 characters of `description`. Padding is not accepted.
    public init?(_ text: String) {
        guard text.utf8.count == 22, let bytes = Base64.decode(url: text.utf8) else { return nil }
        let halves = bytes.withUnsafeBytes { $0.loadUnaligned(as: (UInt64, UInt64).self) }
        self.init(high: UInt64(bigEndian: halves.0), low: UInt64(bigEndian: halves.1))
    }

    public var description: String {
        let bytes = withUnsafeBytes(of: (self.high.bigEndian, self.low.bigEndian)) { [UInt8]($0) }
        return String(decoding: Base64.encode(url: bytes), as: UTF8.self)
    }
}

extension KafkaUUID {
    /// The usual form of a UUID, as in Java's `UUID.toString`: 8-4-4-4-12 hexadecimal digits.
    package var hyphenated: String {
        let digits = Array(self.high.padded(to: 16, radix: 16) + self.low.padded(to: 16, radix: 16))
        return [0..<8, 8..<12, 12..<16, 16..<20, 20..<32].map { String(digits[$0]) }.joined(separator: "-")
    }

    /// Parses the form of `hyphenated`, with letters in either case.
    package init?(hyphenated text: String) {
        let digits = text.filter { $0 != "-" }
        guard let high = UInt64(digits.prefix(16), radix: 16), let low = UInt64(digits.dropFirst(16), radix: 16) else {
            return nil
        }
        self.init(high: high, low: low)
        guard self.hyphenated == text.lowercased() else { return nil }
    }
}
