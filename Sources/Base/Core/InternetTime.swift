/// Times as in RFC 3339: `2026-11-21T10:00:00.250+01:00`.
package enum InternetTime {
    /// The milliseconds since 1970; nil for other text.
    package static func milliseconds(of text: [UInt8]) -> Int64? {
        func seconds(_ clock: ArraySlice<UInt8>, parts count: Int) -> Int? {
            let parts = clock.split(separator: UInt8(ascii: ":")).compactMap { $0.count == 2 ? Int(digits: $0) : nil }
            guard parts.count == count, clock.count == 3 * count - 1, zip(parts, [24, 60, 61]).allSatisfy(<) else {
                return nil
            }
            return zip(parts, [3600, 60, 1]).map(*).reduce(0, +)
        }
        guard text.count >= 20, text[10] | 0x20 == UInt8(ascii: "t"), let clock = seconds(text[11..<19], parts: 3),
            let date = CivilDate(String(decoding: text[..<10], as: UTF8.self))
        else { return nil }
        let fraction: ArraySlice<UInt8> = text[19] == UInt8(ascii: ".") ? text[20...].prefix { $0 &- 0x30 < 10 } : []
        let zone = text[(fraction.isEmpty ? 19 : fraction.endIndex)...]
        let offset: Int? =
            switch zone.first.map(Unicode.Scalar.init) {
            case "Z", "z": zone.count == 1 ? 0 : nil
            case "+": seconds(zone.dropFirst(), parts: 2)
            case "-": seconds(zone.dropFirst(), parts: 2).map(-)
            default: nil
            }
        guard let offset, let thousandths = Int(digits: (fraction + "000".utf8).prefix(3)) else { return nil }
        return (date.seconds + Int64(clock - offset)) * 1000 + Int64(thousandths)
    }

    /// Also reads the other zones of ISO 8601, `+02` and `+0200`, and a time without a zone as UTC. Nil for a time before
    /// 1970, because negative timestamps have other meanings in Kafka's protocol.
    package static func timestamp(ofISO8601 text: String) -> Timestamp? {
        let bytes = Self.withFullZone(Array(text.trimmed.utf8))
        let milliseconds: Int64? = self.milliseconds(of: bytes) ?? self.milliseconds(of: bytes + Array("Z".utf8))
        return milliseconds.flatMap { $0 >= 0 ? Timestamp($0) : nil }
    }

    /// Writes the zone `+02` or `+0200` of a date and time as `+02:00`. Other text stays as it is.
    package static func withFullZone(_ text: [UInt8]) -> [UInt8] {
        var bytes = text
        let sign = text.dropFirst("2026-05-01T".count).firstIndex { "+-".utf8.contains($0) }
        switch sign.map({ text.count - $0 }) {
        case "+02".count: bytes += ":00".utf8
        case "+0200".count: bytes.insert(UInt8(ascii: ":"), at: bytes.count - 2)
        default: break
        }
        return bytes
    }
}
