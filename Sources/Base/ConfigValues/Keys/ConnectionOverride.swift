import Core

/// An entry of `max.connections.per.ip.overrides`: the maximum number of connections of one host.
package struct ConnectionOverride: Hashable, Sendable {
    /// A host name or a numeric address.
    package let host: String
    package let count: Int

    /// Parses `host:count` entries separated by commas. Returns nil if an entry is malformed.
    package static func all(in text: String) -> [ConnectionOverride]? {
        var entries: [ConnectionOverride] = []
        for entry in text.split(separator: ",") {
            guard let colon = entry.lastIndex(of: ":") else { return nil }
            let host = entry[..<colon].filter { !$0.isWhitespace }
            let count = Int(entry[entry.index(after: colon)...].filter { !$0.isWhitespace })
            guard !host.isEmpty, let count else { return nil }
            entries.append(ConnectionOverride(host: host, count: max(0, count)))
        }
        return entries
    }

    /// Whether the entries are well-formed, and have only the characters of host names and addresses.
    package static func isValid(_ text: String) -> Bool {
        let parts = text.split { $0 == "," || $0 == ":" }.map(\.trimmed)
        return Self.all(in: text) != nil
            && parts.joined().allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "+-%._".contains($0)) }
    }
}
