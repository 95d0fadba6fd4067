import Core
import Glibc
import Networking
import System
import Wire

/// Reads what clients and servers send each other to log in, and the keys of an issuer of tokens.
///
/// Shape: a byte that chooses the mechanism, then the messages of the other side, each ended by a byte of value 0,
/// except in PLAIN and GSSAPI, which have one message.
enum LoginReader {
    private static let now: Timestamp = 1_700_000_000_000
    private static let user = "alice"
    private static let keys = ScramKeys(
        .sha256, saltedPassword: [UInt8](repeating: 7, count: 32), salt: [1, 2, 3], iterations: 4096)

    /// The example keys of RFC 7517, appendix A.1.
    private static let keySet = """
        {"keys":[{"kty":"EC","crv":"P-256","x":"MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4",\
        "y":"4Etl6SRW2YiLUrN5vfvVHuhp7x8PxltmWWlbbM4IFyM","kid":"1"},{"kty":"RSA","n":"0vx7agoebGcQSuuPiLJXZptN9nndr\
        QmbXEps2aiAFbWhM78LhWx4cbbfAAtVT86zwu1RK7aPFFxuhDR1L6tSoc_BJECPebWKRXjBZCiFV4n3oknjhMstn64tZ_2W-5JsGY4Hc5n9y\
        BXArwl93lqt7_RN5w6Cf0h4QyQ5v-65YGjQR0_FDW2QvzqY368QQMicAtaSqzs8KJZgnYb9c7d0zgdAZHzu6qMQvRL5hajrn1n91CbOpbISD\
        08qNLyrdkt-bFTWhAI4vMQFh6WeZu0fM4lFd2NcRwr3XPksINHaQ-G_xBniIqbw0Ls1jF44-csFCur-kEgU8awapJzKnqDKgw",\
        "e":"AQAB"}]}
        """
    private static let source: KeySource = {
        let keys = VerificationKeySet(Array(Self.keySet.utf8))
        precondition(keys?.count == 2, "the example keys can be read")
        let source = KeySource(
            refreshInterval: .seconds(3600), retryInterval: .seconds(3600), clock: { Instant(nanoseconds: 0) }
        ) { $0(keys) }
        source.refresh()
        return source
    }()

    private static let isPlainReady: Bool = {
        do throws(LoginFailure) {
            try PlainPasswords.prepare()
            return true
        } catch {
            preconditionFailure(error.description)
        }
    }()

    private static let kerberos: KerberosService = {
        do {
            let file = try KerberosKeytab.write(principal: ("kafka", "localhost"), realm: "A")
            return try KerberosService(KerberosKeys(options: ["useKeyTab": "true", "keyTab": file])) { _ in
                preconditionFailure("the input contained a valid ticket")
            }
        } catch {
            preconditionFailure("cannot use the keytab: \(error)")
        }
    }()

    static func read(_ input: ByteSlice) {
        guard let (choice, rest) = input.choiceAndRest else { return }
        let messages = rest.array.split(separator: 0, omittingEmptySubsequences: false).map(Array.init)
        switch choice {
        case 0: self.serve(.scram(ScramServer(.sha256, nonce: Array("nonce".utf8)) { _ in self.keys }), messages)
        case 1: self.serve(.bearer(BearerServer(BearerRules(.none))), messages)
        case 2:
            var rules = BearerRules(.required(self.source))
            rules.audiences = ["kafka"]
            rules.requiredScope = ["all"]
            self.serve(.bearer(BearerServer(rules)), messages)
        case 3:
            precondition(self.isPlainReady)
            self.serve(.plain(PlainPasswords([self.user: "secret"])), [rest.array])
        case 4: self.logIn(answeredBy: messages)
        case 5: _ = VerificationKeySet(rest.array)
        case 6: self.serve(.kerberos(KerberosServer(self.kerberos)), [rest.array])
        default: _ = JSONValue(rest.array)
        }
    }

    /// Lets a server take the messages until it accepts or refuses the login.
    private static func serve(_ exchange: ServerExchange, _ messages: [[UInt8]]) {
        var exchange = exchange
        for message in messages {
            guard case .challenge = exchange.receive(message, now: self.now) else { return }
        }
    }

    /// Lets a client of SCRAM take the messages as a server's, the first of them with the nonce that it chose.
    private static func logIn(answeredBy messages: [[UInt8]]) {
        // More work than this would only slow the search down; a limit in the client bounds it.
        let iterations = messages.first?.split(separator: UInt8(ascii: "=")).last ?? []
        guard iterations.count <= 4 else { return }
        var exchange = ClientLogin(.scramSHA256, user: self.user, password: "secret").begin(host: "localhost")
        do throws(LoginFailure) {
            let first = try exchange.answer([]) ?? []
            let nonce = first.split(separator: UInt8(ascii: "=")).last ?? []
            var start = Array("r=".utf8) + nonce
            for message in messages {
                guard try exchange.answer(start + message) != nil else { return }
                start = []
            }
        } catch {
            precondition(!error.description.isEmpty, "a refusal has a reason")
        }
    }
}

/// A file with a Kerberos key that no KDC knows.
enum KerberosKeytab {
    /// aes256-cts-hmac-sha1-96
    private static let keyType: Int16 = 18
    private static let keyBytes = 32
    private static let principalType: Int32 = 1

    /// Writes the keytab in the format of MIT Kerberos, version 5.2. Returns its path.
    static func write(principal: (String, String), realm: String) throws -> String {
        var entry = ByteWriter()
        entry.writeInt16(2)
        for text in [realm, principal.0, principal.1] {
            entry.writeInt16(Int16(text.utf8.count))
            entry.writeRaw(ByteSlice(Array(text.utf8)))
        }
        entry.writeInt32(self.principalType)
        // The time of the key, and its version.
        entry.writeInt32(0)
        entry.writeInt8(1)
        entry.writeInt16(self.keyType)
        entry.writeInt16(Int16(self.keyBytes))
        entry.writeRaw(ByteSlice([UInt8](repeating: 7, count: self.keyBytes)))
        let bytes = entry.finish()
        var file = ByteWriter()
        file.writeInt16(0x0502)
        file.writeInt32(Int32(bytes.count))
        file.writeRaw(bytes)
        let path = "/tmp/apus-\(getpid()).keytab"
        try PosixFileSystem().open(path, .createOrTruncate).write(file.finish().array, at: 0)
        return path
    }
}
