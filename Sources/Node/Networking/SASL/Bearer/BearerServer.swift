import Core

/// The server side of OAUTHBEARER (RFC 7628): the client sends a token.
///
/// If the token is invalid, the server responds with a status in JSON. The client acknowledges it with one byte, after
/// which the authentication fails.
package struct BearerServer: Sendable {
    private let rules: BearerRules
    /// Set when the token was rejected. The authentication fails with it when the client has acknowledged that.
    private(set) var failure: LoginFailure?

    package init(_ rules: BearerRules) {
        self.rules = rules
    }

    private static let separator: UInt8 = 1

    mutating func receive(_ bytes: [UInt8], now: Timestamp) -> ServerStep {
        if let failure = self.failure { return .failure(failure) }
        let malformed = LoginFailure("invalid OAUTHBEARER message")
        guard bytes.starts(with: Array("n,".utf8)), bytes.suffix(2) == [Self.separator, Self.separator],
            let end = bytes.firstIndex(of: Self.separator), end >= 3, bytes[end - 1] == UInt8(ascii: ",")
        else { return .failure(malformed) }
        let authorizationID = end > 3 ? ScramMessage.value("a", bytes[2..<end - 1]) : nil
        guard end == 3 || authorizationID != nil, let token = Self.token(bytes[end...]) else {
            return .failure(malformed)
        }
        let checked: LoggedIn?
        do throws(LoginFailure) {
            checked = try self.rules.check(token, now: now)
        } catch {
            return .failure(error)
        }
        guard let login = checked else {
            let refusal = #"{"status":"invalid_token"}"#
            self.failure = LoginFailure("the client's token is not accepted", answer: refusal)
            return .challenge(Array(refusal.utf8))
        }
        if let authorizationID, ScramMessage.name(authorizationID) != login.name {
            return .failure(
                LoginFailure(
                    "the client's authorization id is not the token's subject",
                    answer: "Authentication failed: Client requested an authorization id that is different from the "
                        + "token's principal name"))
        }
        return .success(login, [])
    }

    /// Finds the token in the fields, which have the form `key=value` and are separated by a byte with value 1.
    private static func token(_ fields: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        let prefix = Array("auth=".utf8)
        let found = fields.split(separator: self.separator).filter { $0.starts(with: prefix) }
        guard found.count == 1 else { return nil }
        let parts = found[0].dropFirst(prefix.count).split(separator: UInt8(ascii: " "))
        guard parts.count == 2, String(decoding: parts[0].prefix(16), as: UTF8.self).lowercased() == "bearer" else {
            return nil
        }
        return parts[1]
    }
}
