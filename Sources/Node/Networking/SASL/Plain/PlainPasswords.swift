import CSASL

/// The users and passwords for PLAIN (RFC 4616) on a listener.
package struct PlainPasswords: Sendable, CustomStringConvertible {
    /// By the bytes of the user name, because strings with different bytes may be equal. Otherwise a user could
    /// authenticate with an equivalent name to which no ACL applies.
    private let accounts: [[UInt8]: [UInt8]]

    package var description: String { "PlainPasswords([hidden])" }

    /// - Parameter passwords: the passwords by user name.
    package init(_ passwords: [String: String]) {
        var accounts: [[UInt8]: [UInt8]] = [:]
        for (user, password) in passwords { accounts[Array(user.utf8)] = Array(password.utf8) }
        self.accounts = accounts
    }

    /// A hash of the user's password; nil if there is no such user. It has no salt, so it must not leave the process.
    package func fingerprint(of user: String) -> [UInt8]? {
        self.accounts[Array(user.utf8)].map { ScramFunction.sha256.hash($0) }
    }

    /// Initializes the SASL library once per process. Call it before the first authentication, and preferably before
    /// creating other threads. Throws if the system has no plugin for PLAIN.
    package static func prepare() throws(LoginFailure) {
        guard self.beginning == SASL_OK else {
            throw LoginFailure(
                "the system's SASL library has no PLAIN (error \(self.beginning)); install libsasl2-modules")
        }
    }

    private static let beginning = apus_sasl_begin()

    /// The result of a password check. Exists during one call of the library.
    private final class Finding {
        let accounts: [[UInt8]: [UInt8]]
        var user: String?
        var isEmpty = false

        init(_ accounts: [[UInt8]: [UInt8]]) {
            self.accounts = accounts
        }

        func check(_ name: UnsafePointer<CChar>, _ password: UnsafeRawBufferPointer) -> Bool {
            let name = String(cString: name)
            self.isEmpty = name.isEmpty || password.isEmpty
            guard !self.isEmpty, let expected = self.accounts[Array(name.utf8)],
                areEqualSecrets(expected, Array(password))
            else {
                return false
            }
            self.user = name
            return true
        }
    }

    /// Processes the whole exchange, which is one token with user name and password.
    func check(_ token: [UInt8]) -> ServerStep {
        let finding = Finding(self.accounts)
        let result = withExtendedLifetime(finding) {
            token.withUnsafeBytes { token in
                apus_sasl_login_plain(
                    token.baseAddress?.assumingMemoryBound(to: CChar.self), UInt32(clamping: token.count),
                    { context, name, password, count in
                        guard let context, let name, let password else { return 0 }
                        let finding = Unmanaged<Finding>.fromOpaque(context).takeUnretainedValue()
                        return finding.check(name, UnsafeRawBufferPointer(start: password, count: Int(count))) ? 1 : 0
                    }, Unmanaged.passUnretained(finding).toOpaque())
            }
        }
        if result == SASL_OK, let user = finding.user { return .success(LoggedIn(name: user), []) }
        return .failure(Self.failure(result, finding, token: token))
    }

    /// The error messages of Kafka. They do not reveal whether the user exists.
    private static func failure(_ result: Int32, _ finding: Finding, token: [UInt8]) -> LoginFailure {
        if finding.user != nil {
            let text = "Authentication failed: Client requested an authorization id that is different from username"
            return LoginFailure(text, answer: text)
        }
        if result == SASL_BADPROT || finding.isEmpty { return LoginFailure("invalid PLAIN token") }
        let text = "Authentication failed: Invalid username or password"
        let advice = #"; a Java client misreads a properties file in UTF-8, so write escapes in it: \u00fc for ü"#
        return LoginFailure(token.allSatisfy(Unicode.ASCII.isASCII) ? text : text + advice, answer: text)
    }
}
