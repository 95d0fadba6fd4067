import Core
import Foundation
import Networking
import Synchronization
import Testing

/// Keys and tokens created with `openssl`.
private final class Issuer: Sendable {
    let folder: URL

    /// The private keys by file name. They are created once for all tests.
    private static let privateKeys = Result {
        let issuer = try Issuer(files: [:])
        return [
            "rsa.pem": try issuer.openssl("genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048"),
            "ec.pem": try issuer.openssl("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256"),
        ]
    }

    convenience init() throws { try self.init(files: try Self.privateKeys.get()) }

    private init(files: [String: [UInt8]]) throws {
        self.folder = FileManager.default.temporaryDirectory.appending(path: "apus-bearer-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: self.folder, withIntermediateDirectories: true)
        for (name, bytes) in files { try Data(bytes).write(to: self.folder.appending(path: name)) }
    }

    deinit {
        // A remaining directory in the temporary directory is harmless.
        try? FileManager.default.removeItem(at: self.folder)
    }

    func openssl(_ command: String, input: [UInt8] = []) throws -> [UInt8] {
        try Data(input).write(to: self.folder.appending(path: "input"))
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = ["openssl"] + command.split(separator: " ").map(String.init)
        process.currentDirectoryURL = self.folder
        let output = Pipe()
        process.standardOutput = output
        process.standardError = FileHandle.nullDevice
        try process.run()
        let bytes = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        #expect(process.terminationStatus == 0, "openssl \(command)")
        return [UInt8](bytes)
    }

    static func url(_ bytes: [UInt8]) -> String {
        String(decoding: Base64.encode(bytes), as: UTF8.self).replacing("+", with: "-").replacing("/", with: "_")
            .replacing("=", with: "")
    }

    func keys() throws -> [UInt8] {
        let modulus = String(decoding: try self.openssl("rsa -in rsa.pem -noout -modulus"), as: UTF8.self)
        let digits = Array(modulus.dropFirst("Modulus=".count).filter(\.isHexDigit))
        let bytes = stride(from: 0, to: digits.count, by: 2).compactMap {
            UInt8(String(digits[$0...$0 + 1]), radix: 16)
        }
        // The encoded key ends with the point: 4, x, y.
        let point = try self.openssl("pkey -in ec.pem -pubout -outform DER").suffix(64)
        // As some providers write them: one with a sign byte, and one with padding.
        let (x, y) = (Self.url([0] + Array(point.prefix(32))), Self.url(Array(point.suffix(32))) + "=")
        return Array(
            """
            {"keys": [{"kty": "oct", "k": "x"}, {"kty": "RSA", "kid": "r", "use": "sig", "n": "\(Self.url(bytes))", "e": "AQAB"},
            {"kty": "EC", "kid": "e", "crv": "P-256", "x": "\(x)", "y": "\(y)", "alg": "ES256"}]}
            """.utf8)
    }

    func token(_ algorithm: String, key: String?, _ claims: String) throws -> String {
        let id = key.map { #","kid":"\#($0)""# } ?? ""
        let message = Self.url(Array(#"{"alg":"\#(algorithm)"\#(id)}"#.utf8)) + "." + Self.url(Array(claims.utf8))
        let signature: [UInt8]
        switch algorithm {
        case "RS256":
            signature = try self.openssl("dgst -sha256 -sign rsa.pem input", input: Array(message.utf8))
        case "PS256":
            signature = try self.openssl(
                "dgst -sha256 -sign rsa.pem -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest input",
                input: Array(message.utf8))
        case "ES256":
            signature = Self.numbers(try self.openssl("dgst -sha256 -sign ec.pem input", input: Array(message.utf8)))
        default:
            signature = []
        }
        return message + "." + Self.url(signature)
    }

    /// The two numbers of a signature, 32 bytes each.
    private static func numbers(_ encoded: [UInt8]) -> [UInt8] {
        var rest = encoded[2...]
        return (0..<2).flatMap { _ -> [UInt8] in
            let count = Int(rest[rest.startIndex + 1])
            let number = rest.dropFirst(2).prefix(count)
            rest = rest.dropFirst(2 + count)
            return [UInt8](repeating: 0, count: max(0, 32 - number.count)) + number.suffix(32)
        }
    }
}

@Suite("OAUTHBEARER")
struct BearerTests {
    private let issuer: Issuer
    private let source: KeySource
    private let now = Timestamp(1_000_000_000)

    init() throws {
        let issuer = try Issuer()
        let keys = VerificationKeySet(try issuer.keys())
        #expect(keys?.count == 2)
        self.issuer = issuer
        self.source = KeySource(
            refreshInterval: .seconds(60), retryInterval: .seconds(1), clock: { Instant(nanoseconds: 0) }
        ) {
            $0(keys)
        }
        self.source.refresh()
    }

    private var rules: BearerRules {
        var rules = BearerRules(.required(self.source))
        rules.issuer = "https://issuer"
        rules.audiences = ["kafka"]
        return rules
    }

    private static let claims = #"{"sub":"alice","iss":"https://issuer","aud":["x","kafka"],"iat":1,"exp":1000100.5}"#

    /// The result of a token, after the client has acknowledged a failure.
    private func log(in token: String, _ rules: BearerRules, header: String = "n,,") -> ServerStep {
        var exchange = ServerExchange.bearer(BearerServer(rules))
        let step = exchange.receive(Array("\(header)\u{1}auth=Bearer \(token)\u{1}x=y\u{1}\u{1}".utf8), now: self.now)
        guard step == .challenge(Array(#"{"status":"invalid_token"}"#.utf8)) else { return step }
        return exchange.receive([1], now: self.now)
    }

    private static let refused = ServerStep.failure(
        LoginFailure("the client's token is not accepted", answer: #"{"status":"invalid_token"}"#))

    @Test(
        "a token signed by the issuer authenticates its subject until it expires",
        arguments: [("RS256", "r"), ("PS256", "r"), ("ES256", "e"), ("RS256", nil), ("ES256", nil)]
            as [(String, String?)])
    func signed(algorithm: String, key: String?) throws {
        let token = try self.issuer.token(algorithm, key: key, Self.claims)
        let expected = ServerStep.success(LoggedIn(name: "alice", expiry: 1_000_100_500), [])
        #expect(self.log(in: token, self.rules) == expected)
        #expect(self.log(in: token, self.rules, header: "n,a=alice,") == expected)
        guard case .failure = self.log(in: token, self.rules, header: "n,a=root,") else {
            Issue.record("a token was used for another user")
            return
        }
        let parts = token.split(separator: ".")
        let other = Issuer.url(Array(Self.claims.replacing("alice", with: "admin").utf8))
        #expect(self.log(in: "\(parts[0]).\(other).\(parts[2])", self.rules) == Self.refused)
    }

    @Test(
        "tokens with invalid claims are rejected",
        arguments: [
            #"{"sub":"alice","iss":"https://other","aud":"kafka","iat":1,"exp":1000100}"#,
            #"{"sub":"alice","iss":"https://issuer","aud":"other","iat":1,"exp":1000100}"#,
            #"{"sub":"alice","iss":"https://issuer","iat":1,"exp":1000100}"#,
            #"{"sub":"alice","iss":"https://issuer","aud":"kafka","iat":1}"#,
            #"{"sub":"alice","iss":"https://issuer","aud":"kafka","exp":1000100}"#,
            #"{"sub":"alice","iss":"https://issuer","aud":"kafka","iat":1,"exp":999970}"#,
            #"{"sub":"alice","iss":"https://issuer","aud":"kafka","iat":1,"exp":1000100,"nbf":1000031}"#,
            #"{"sub":"","iss":"https://issuer","aud":"kafka","iat":1,"exp":1000100}"#,
            #"{"sub":"a","sub":"b","iss":"https://issuer","aud":"kafka","iat":1,"exp":1000100}"#,
            #"{"iss":"https://issuer","aud":"kafka","iat":1,"exp":1000100}"#, "[]",
        ])
    func claims(claims: String) throws {
        #expect(self.log(in: try self.issuer.token("RS256", key: "r", claims), self.rules) == Self.refused)
    }

    @Test("unsigned tokens are accepted only if configured, and signed ones are not accepted then")
    func unsigned() throws {
        let token = try self.issuer.token("none", key: nil, Self.claims)
        #expect(self.log(in: token, self.rules) == Self.refused)
        var lax = BearerRules(.none)
        #expect(self.log(in: token, lax) == .success(LoggedIn(name: "alice", expiry: 1_000_100_500), []))
        #expect(self.log(in: try self.issuer.token("RS256", key: "r", Self.claims), lax) == Self.refused)
        lax.requiredScope = ["login"]
        #expect(self.log(in: token, lax) == Self.refused)
        let scoped = Self.claims.replacing(#""iat""#, with: #""scope":"read login","iat""#)
        guard case .success = self.log(in: try self.issuer.token("none", key: nil, scoped), lax) else {
            Issue.record("a token with the scope was refused")
            return
        }
    }

    @Test("the key type must match the algorithm")
    func confusion() throws {
        for (algorithm, key) in [("RS256", "e"), ("ES256", "r"), ("HS256", "r"), ("none", "r"), ("RS256", "unknown")] {
            #expect(self.log(in: try self.issuer.token(algorithm, key: key, Self.claims), self.rules) == Self.refused)
        }
    }

    @Test("the keys are refreshed by the monotonic clock, because the wall clock may be set back")
    func refresh() throws {
        let now = Mutex(Instant(nanoseconds: 0))
        let readings = Mutex(0)
        let keys = VerificationKeySet(try self.issuer.keys())
        let source = KeySource(
            refreshInterval: .seconds(60), retryInterval: .seconds(1), clock: { now.withLock { $0 } }
        ) { done in
            readings.withLock { $0 += 1 }
            done(keys)
        }
        source.refresh()
        var rules = self.rules
        rules.signatures = .required(source)
        let unknown = try self.issuer.token("RS256", key: "unknown", Self.claims)
        #expect(self.log(in: unknown, rules) == Self.refused)
        #expect(readings.withLock { $0 } == 1)
        now.withLock { $0 = Instant(nanoseconds: 0) + .seconds(1) }
        #expect(self.log(in: unknown, rules) == Self.refused)
        #expect(readings.withLock { $0 } == 2)
        now.withLock { $0 = Instant(nanoseconds: 0) + .seconds(61) }
        _ = self.log(in: try self.issuer.token("RS256", key: "r", Self.claims), rules)
        #expect(readings.withLock { $0 } == 3)
    }

    @Test("modified tokens are rejected, and no client message causes a crash")
    func mutations() throws {
        let token = Array("n,,\u{1}auth=Bearer \(try self.issuer.token("ES256", key: "e", Self.claims))\u{1}\u{1}".utf8)
        var random = SystemRandomNumberGenerator()
        for round in 0..<2000 {
            var changed = token
            if round % 2 == 0 {
                // After the case-insensitive keywords.
                changed[.random(in: 17..<token.count, using: &random)] ^= .random(in: 1...255, using: &random)
            } else {
                changed.removeSubrange(Int.random(in: 0..<token.count, using: &random)...)
            }
            var exchange = ServerExchange.bearer(BearerServer(self.rules))
            if case .success = exchange.receive(changed, now: self.now) { Issue.record("round \(round) logged in") }
        }
    }
}
