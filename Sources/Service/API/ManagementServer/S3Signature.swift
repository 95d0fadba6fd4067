package import Core
package import Networking
import Wire

/// The AWS Signature Version 4 in the headers of a request without a body.
package struct S3Signature: Sendable {
    /// Such as `20260101T000000Z`.
    private let time: String
    /// The day, the region, the service and a constant.
    private let scope: [String]
    private let requestHash: String
    private let signature: [UInt8]

    private static let algorithm = "AWS4-HMAC-SHA256"
    /// As in S3. A recorded request can be repeated for so long.
    private static let skewMsMax: Int64 = 15 * 60_000

    /// Nil if the request has no such signature.
    package init?(_ head: HTTPRequestHead) {
        let words: [Substring] = (head.headers["Authorization"] ?? "").split { $0 == " " || $0 == "," }
        let signed = Self.field("SignedHeaders=", in: words)
        let names: [String] = signed.split(separator: ";").map { String($0) }
        let scope: [String] = Self.field("Credential=", in: words).split(separator: "/").dropFirst().map { String($0) }
        guard words.first == Self.algorithm[...], scope.count == 4, names.contains("host"),
            // Repeated names would make the signed text much longer than the request.
            names.count <= head.headers.fields.count, signed == signed.lowercased(), Set(names).count == names.count,
            let time = head.headers["X-Amz-Date"], let bodyHash = head.headers["X-Amz-Content-SHA256"]
        else { return nil }
        // The client has signed the path with the part that a proxy has removed.
        var path = ""
        for segment in (head.headers["X-Forwarded-Prefix"] ?? "").split(separator: "/") { path += "/\(segment)" }
        let pairs: [String] = head.query.split(separator: "&").map { $0.contains("=") ? String($0) : "\($0)=" }
        var text = "\(head.method)\n\(path)\(head.path)\n\(pairs.sorted().joined(separator: "&"))\n"
        for name in names {
            let value: String = head.headers.values(name).joined(separator: ",")
            text += "\(name):\(value.split(separator: " ").joined(separator: " "))\n"
        }
        text += "\n\(signed)\n\(bodyHash)"
        guard let hash = Digest.sha256([ByteSlice(Array(text.utf8))]) else { return nil }
        self.time = time
        self.scope = scope
        self.requestHash = hash.hexadecimal
        self.signature = Array(Self.field("Signature=", in: words).utf8)
    }

    package func isRecent(at now: Timestamp) -> Bool {
        Self.text(now.rawValue - Self.skewMsMax) <= self.time && self.time <= Self.text(now.rawValue + Self.skewMsMax)
    }

    package func isMade(with secret: String) -> Bool {
        var key = Array("AWS4\(secret)".utf8)
        for part in self.scope { key = Digest.hmac(key: key, part).bytes }
        let text = "\(Self.algorithm)\n\(self.time)\n\(self.scope.joined(separator: "/"))\n\(self.requestHash)"
        return areEqualSecrets(self.signature, Array(Digest.hmac(key: key, text).hexadecimal.utf8))
    }

    private static func field(_ start: String, in words: [Substring]) -> String {
        guard let word = words.first(where: { $0.hasPrefix(start) }) else { return "" }
        return String(word.dropFirst(start.count))
    }

    private static func text(_ milliseconds: Int64) -> String {
        UTCTime(Timestamp(max(0, milliseconds))).wholeSeconds.filter { $0 != "-" && $0 != ":" }
    }
}
