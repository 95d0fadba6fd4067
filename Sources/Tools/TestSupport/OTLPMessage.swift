/// Writes the messages of OpenTelemetry in which clients push metrics. Messages of one type can be concatenated.
package enum OTLPMessage {
    package enum Kind {
        case gauge, histogram
        case sum(isDelta: Bool, isMonotonic: Bool = true)
    }

    /// A `MetricsData` message with one resource and one metric.
    package static func metric(
        _ name: String, _ kind: Kind = .gauge, resource: [(String, String)] = [], points: [[UInt8]]
    ) -> [UInt8] {
        let points = points.flatMap { Self.field(1, $0) }
        let content: [UInt8] =
            switch kind {
            case .gauge: Self.field(5, points)
            case .histogram: Self.field(9, points)
            case .sum(let isDelta, let isMonotonic):
                Self.field(7, points + [0x10, isDelta ? 1 : 2, 0x18, isMonotonic ? 1 : 0])
            }
        let scope = Self.field(2, Self.field(1, Array(name.utf8)) + content)
        return Self.field(1, Self.field(1, Self.attributes(resource, as: 1)) + Self.field(2, scope))
    }

    /// A `NumberDataPoint` with a double.
    package static func point(_ value: Double, _ attributes: [(String, String)] = []) -> [UInt8] {
        [0x21] + withUnsafeBytes(of: value.bitPattern.littleEndian, Array.init) + Self.attributes(attributes, as: 7)
    }

    /// A field with a length. `number` is below 16.
    package static func field(_ number: UInt8, _ bytes: [UInt8]) -> [UInt8] {
        var head = [number << 3 | 2]
        var count = bytes.count
        while count >= 0x80 {
            head.append(UInt8(count & 0x7f) | 0x80)
            count >>= 7
        }
        return head + [UInt8(count)] + bytes
    }

    private static func attributes(_ pairs: [(String, String)], as number: UInt8) -> [UInt8] {
        pairs.flatMap { name, value in
            Self.field(number, Self.field(1, Array(name.utf8)) + Self.field(2, Self.field(1, Array(value.utf8))))
        }
    }
}
