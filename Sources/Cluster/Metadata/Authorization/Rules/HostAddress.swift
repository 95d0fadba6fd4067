/// The address of a client: 4 bytes, or 16 for IPv6.
package struct HostAddress: Hashable, Sendable, CustomStringConvertible {
    package let bytes: [UInt8]
    /// The address in Java's format: IPv6 in full without leading zeros (`0:0:0:0:0:0:0:1`).
    package let description: String

    /// Converts an IPv4-mapped IPv6 address to IPv4, like Java. Returns nil for another number of bytes.
    package init?(bytes: [UInt8]) {
        let isMapped =
            bytes.count == 16 && bytes[0..<10].allSatisfy { $0 == 0 } && bytes[10] == 0xFF && bytes[11] == 0xFF
        let plain = isMapped ? Array(bytes[12...]) : bytes
        switch plain.count {
        case 4:
            self.description = plain.map(String.init).joined(separator: ".")
        case 16:
            self.description = stride(from: 0, to: 16, by: 2)
                .map { String(UInt16(plain[$0]) << 8 | UInt16(plain[$0 + 1]), radix: 16) }.joined(separator: ":")
        default:
            return nil
        }
        self.bytes = plain
    }

    /// Parses an address, in full or with `::`. Returns nil if it is invalid.
    package init?(_ text: String) {
        guard let bytes = text.utf8.contains(UInt8(ascii: ":")) ? Self.longBytes(text) : Self.shortBytes(text) else {
            return nil
        }
        self.init(bytes: bytes)
    }

    /// Whether `text` is an address that all systems read alike: some take numbers with leading zeros for octal ones.
    package static func isUnambiguous(_ text: String) -> Bool {
        guard HostAddress(text) != nil else { return false }
        let dotCount = text.utf8.count { $0 == UInt8(ascii: ".") }
        guard dotCount > 0 else { return true }
        let last = String(text[(text.lastIndex(of: ":").map(text.index(after:)) ?? text.startIndex)...])
        return dotCount == 3 && HostAddress(last)?.description == last
    }

    private static func shortBytes(_ text: some StringProtocol) -> [UInt8]? {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 4 else { return nil }
        let bytes = parts.compactMap { part in
            part.utf8.allSatisfy { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") } ? UInt8(part) : nil
        }
        return bytes.count == 4 ? bytes : nil
    }

    private static func longBytes(_ text: String) -> [UInt8]? {
        let halves = text.split(separator: "::", maxSplits: 2, omittingEmptySubsequences: false)
        guard halves.count <= 2, let first = Self.groups(halves[0]) else { return nil }
        guard halves.count == 2 else { return first.count == 16 ? first : nil }
        guard let last = Self.groups(halves[1]), first.count + last.count <= 14 else { return nil }
        return first + [UInt8](repeating: 0, count: 16 - first.count - last.count) + last
    }

    /// Groups of four hexadecimal digits, the last two of which may be an IPv4 address.
    private static func groups(_ text: Substring) -> [UInt8]? {
        guard !text.isEmpty else { return [] }
        var bytes: [UInt8] = []
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count <= 8 else { return nil }
        for (index, part) in parts.enumerated() {
            if index == parts.count - 1, part.utf8.contains(UInt8(ascii: ".")) {
                guard let short = Self.shortBytes(part) else { return nil }
                bytes.append(contentsOf: short)
            } else {
                guard part.utf8.count <= 4, part.utf8.first.map({ !"+-".utf8.contains($0) }) == true,
                    let group = UInt16(part, radix: 16)
                else { return nil }
                bytes.append(UInt8(truncatingIfNeeded: group >> 8))
                bytes.append(UInt8(truncatingIfNeeded: group))
            }
        }
        return bytes
    }
}

/// The hosts of an ACL.
enum HostPattern: Hashable, Sendable {
    case any
    /// A network or a single address; nil for other text, which matches no client.
    case network(AddressNetwork?)

    init(_ text: String) {
        // The address of a client has no IPv6 zone, such as `%eth0`.
        let mayHaveZone = text.contains(":") && !text.contains("/")
        let address = mayHaveZone ? String(text.prefix { $0 != "%" }) : text
        self = text == AccessControlEntry.wildcard ? .any : .network(AddressNetwork(address))
    }

    func matches(_ host: HostAddress) -> Bool {
        switch self {
        case .any: true
        case .network(let network): network?.contains(host) ?? false
        }
    }
}

/// A network in CIDR notation, such as `10.0.0.0/8` or `2001:db8::/32`, or a single address.
package struct AddressNetwork: Hashable, Sendable, CustomStringConvertible {
    /// As configured.
    package let description: String
    private let byteCount: Int
    private let prefix: UInt128
    private let mask: UInt128

    /// Returns nil if `text` is invalid.
    package init?(_ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count <= 2, let address = HostAddress(String(parts[0])) else { return nil }
        let bitCount = address.bytes.count * 8
        var length = bitCount
        if parts.count == 2 {
            guard parts[1].utf8.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }),
                let number = Int(parts[1]), number <= bitCount
            else { return nil }
            length = number
        }
        self.description = text
        self.byteCount = address.bytes.count
        // A shift by the whole width results in 0.
        self.mask = (UInt128.max << UInt128(128 - length)) >> UInt128(128 - bitCount)
        self.prefix = Self.number(address) & self.mask
    }

    package func contains(_ address: HostAddress) -> Bool {
        address.bytes.count == self.byteCount && Self.number(address) & self.mask == self.prefix
    }

    private static func number(_ address: HostAddress) -> UInt128 {
        address.bytes.reduce(0) { $0 << 8 | UInt128($1) }
    }
}
