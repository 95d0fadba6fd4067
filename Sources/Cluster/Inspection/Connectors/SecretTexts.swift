import Core

/// Finds secrets in values, and removes them from messages. All work is linear in the size of its input.
struct SecretTexts: Sendable {
    /// By their first byte.
    private var secrets: [UInt8: Set<[UInt8]>] = [:]

    static let mark = "[hidden]"
    /// A message that needs more comparisons for each of its bytes is hidden as a whole.
    private static let comparisonsPerByte = 32
    /// A shorter word of a secret would also match ordinary text.
    private static let wordBytesMin = 6
    private static let secretWords = [
        "secret", "passw", "passphrase", "pwd", "jaas", "token", "credential", "privatekey", "apikey", "accesskey",
        "accountkey", "saskey", "keyfile", "keystorekey", "userinfo", "authorization", "signature",
        "cookie", "bearer", "sessionid",
    ]
    /// Words that mean a secret only at the end of a name, unlike in `key.converter`.
    private static let secretEnds: [Substring] = ["pass", "key", "auth"]
    /// The ends of names that only say where a secret comes from.
    private static let plainEnds = [
        "credentialssource", "credentialsprovider", "providerclass", "tokenurl", "tokenuri", "tokenendpoint",
        "tokenendpointurl",
    ]

    /// Adds a secret, and the forms in which a message may quote it: decoded, encoded, or single lines and words.
    mutating func add(_ secret: String) {
        let forms = [secret, String(partlyPercentEncoded: secret.utf8), secret.percentEncoded(keeping: "-._")]
        for form in forms {
            let bytes = Array(form.utf8)
            let lines = bytes.split(whereSeparator: { $0 == 0x0A || $0 == 0x0D })
            let words = bytes.split(whereSeparator: { $0 <= 0x20 || "\"':,;\\".utf8.contains($0) })
            for part in lines + words.filter({ $0.count >= Self.wordBytesMin }) {
                let text = Array(Self.text(part).trimmed.utf8)
                if let first = text.first { self.secrets[first, default: []].insert(text) }
            }
        }
    }

    /// The message with a mark in place of each secret. Secrets may overlap.
    func removed(from message: String) -> String {
        guard !self.secrets.isEmpty else { return message }
        let bytes = Array(message.utf8)
        var budget = Self.comparisonsPerByte * bytes.count
        var result: [UInt8] = []
        var hiddenEnd = 0
        // The cut of a line can leave the beginning of a secret.
        let cut: Int = message.hasSuffix(TraceCutter.mark) ? bytes.count - TraceCutter.mark.utf8.count : Int.max
        for index in bytes.indices {
            let wasHidden = index < hiddenEnd
            for secret in self.secrets[bytes[index]] ?? [] {
                let countMax = min(secret.count, bytes.count - index)
                var count = 1
                while count < countMax, secret[count] == bytes[index + count] { count += 1 }
                if count == secret.count || index + count >= cut { hiddenEnd = max(hiddenEnd, index + count) }
                budget -= count
                guard budget >= 0 else { return Self.mark }
            }
            if index >= hiddenEnd {
                result.append(bytes[index])
            } else if !wasHidden {
                result.append(contentsOf: Self.mark.utf8)
            }
        }
        return Self.text(result[...])
    }

    /// Whether a key or a parameter is named like a secret.
    static func isSecret(name: String) -> Bool {
        let words = name.lowercased().split(whereSeparator: { !$0.isLetter })
        let letters: String = words.joined()
        if Self.plainEnds.contains(where: { letters.hasSuffix($0) }) { return false }
        if let last = words.last, Self.secretEnds.contains(last) { return true }
        return letters == "sig" || Self.secretWords.contains { letters.contains($0) }
    }

    /// The value without its parts of the form `${provider:key}`. Source: KIP-297.
    static func removingReferences(from value: String) -> String {
        var result: [UInt8] = []
        var start: Int?
        for byte in value.utf8 {
            if byte == UInt8(ascii: "{"), result.last == UInt8(ascii: "$"), start == nil { start = result.count - 1 }
            result.append(byte)
            guard byte == UInt8(ascii: "}"), let index = start else { continue }
            if result[index...].contains(UInt8(ascii: ":")) { result.removeSubrange(index...) }
            start = nil
        }
        return Self.text(result[...])
    }

    /// The passwords inside a value, as in `x://user:PASSWORD@host`, `?password=PASSWORD` or `"token": "PASSWORD"`.
    static func passwords(in value: String) -> [String] {
        var found: [ArraySlice<UInt8>] = []
        // Oracle's URLs have `user/PASSWORD@host` after the name of the driver.
        for (start, separator) in [("://", UInt8(ascii: ":")), ("jdbc:oracle:", UInt8(ascii: "/"))] {
            for part in value.split(separator: start, omittingEmptySubsequences: false).dropFirst() {
                let bytes = Array(part.utf8)
                guard let end = bytes.lastIndex(of: UInt8(ascii: "@")) else { continue }
                let password = bytes[..<end].drop(while: { $0 != separator }).dropFirst()
                found.append(password)
                found.append(password.prefix(while: { $0 != UInt8(ascii: "@") }))
            }
        }
        found += Self.privateParts(ofURLsIn: value)
        var rest = Array(value.utf8)[...]
        while let sign = rest.firstIndex(where: { "=:".utf8.contains($0) }) {
            let name = rest[..<sign].split(whereSeparator: { " ?&;,".utf8.contains($0) }).last ?? []
            let isHost = rest[sign] == UInt8(ascii: ":") && name.contains(UInt8(ascii: "/"))
            rest = rest[sign...].dropFirst().drop(while: { $0 == 0x20 })
            guard !isHost, Self.isSecret(name: Self.text(name)), let first = rest.first else { continue }
            var ends = Array("&;\n".utf8)
            if "\"'{".utf8.contains(first) {
                ends = [first == UInt8(ascii: "{") ? UInt8(ascii: "}") : first]
                rest = rest.dropFirst()
            }
            let password = rest.prefix(while: { !ends.contains($0) })
            found.append(password)
            rest = rest.dropFirst(password.count)
        }
        return found.filter { !$0.isEmpty }.map { Self.text($0) }
    }

    /// The user parts of all URLs, and what follows the host in those of the web. No rule can tell a token there from a name.
    private static func privateParts(ofURLsIn value: String) -> [ArraySlice<UInt8>] {
        var found: [ArraySlice<UInt8>] = []
        let parts = value.split(separator: "://", omittingEmptySubsequences: false)
        for (before, after) in zip(parts, parts.dropFirst()) {
            let url = Array(after.utf8).prefix(while: { $0 > 0x20 && !"\"',".utf8.contains($0) })
            let authority = url.prefix(while: { !"/?#".utf8.contains($0) })
            let user = authority[..<(authority.lastIndex(of: UInt8(ascii: "@")) ?? 0)]
            let scheme = before.lowercased()
            let isWeb = ["http", "https", "ws", "wss"].contains { scheme.hasSuffix($0) }
            // Before a colon, the user of a database is only a name. That of a web service may be its token.
            let name = user.prefix(while: { $0 != UInt8(ascii: ":") })
            if isWeb || name.count == user.count { found.append(name) }
            guard isWeb else { continue }
            let rest = url.dropFirst(authority.count)
            let words = rest.split(whereSeparator: { "/?#&=".utf8.contains($0) })
            if !words.isEmpty { found += [rest] + words.filter { $0.count >= Self.wordBytesMin } }
        }
        return found
    }

    private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
}
