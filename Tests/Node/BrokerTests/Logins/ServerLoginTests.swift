import Core
import Messages
import Networking
import Testing
import Wire

@testable import Metadata
@testable import Serving

@Suite("SASL authentication of a client")
struct ServerLoginTests {
    private func policy(sessionMax: Interval? = nil) throws -> LoginPolicy {
        try PlainPasswords.prepare()
        return LoginPolicy(
            entries: [
                .init(
                    mechanism: .plain, sessionMax: sessionMax,
                    passwords: PlainPasswords(["alice": "secret", "bob": "secret"])),
                .init(mechanism: .scramSHA256, sessionMax: sessionMax),
            ],
            credentials: ScramCredentials(metadata: PublishedMetadata()), failureDelay: .zero)
    }

    private func frame<Message: KafkaRequest>(_ message: Message, _ version: Int16) -> ByteSlice {
        var writer = ByteWriter()
        writer.writeInt16(Message.apiKey.rawValue)
        writer.writeInt16(version)
        writer.writeInt32(7)
        writer.writeNullableString(nil, compact: false)
        if APITable.requestHeaderVersion(for: Message.apiKey, version: version) >= 2 { writer.writeUnsignedVarint(0) }
        message.encode(into: &writer, version: version)
        return writer.finish()
    }

    private func handshake(_ mechanism: String, _ version: Int16 = 1) -> ByteSlice {
        var request = SaslHandshakeRequest()
        request.mechanism = mechanism
        return self.frame(request, version)
    }

    private func token(_ text: String, _ version: Int16 = 2) -> ByteSlice {
        var request = SaslAuthenticateRequest()
        request.authBytes = ByteSlice(Array(text.utf8))
        return self.frame(request, version)
    }

    private func answer<Message: KafkaResponse>(
        _: Message.Type, _ key: APIKey, _ version: Int16, _ bytes: ByteSlice?
    ) throws -> Message {
        var reader = ByteReader(try #require(bytes))
        #expect(try reader.readInt32() == 7)
        if APITable.responseHeaderVersion(for: key, version: version) >= 1 { try reader.skipTaggedFields() }
        return try Message(from: &reader, version: version)
    }

    @Test("an authenticated client receives the session lifetime", arguments: [Int16(0), 1, 2])
    func success(version: Int16) throws {
        var login = ServerLogin(try self.policy(sessionMax: .seconds(5)))
        guard case .answer = login.receive(self.handshake("PLAIN"), now: 0),
            case .success(let success) = login.receive(self.token("\0alice\0secret", version), now: 0)
        else {
            Issue.record("the login failed")
            return
        }
        #expect(success.login == ServerLogin.Renewed(mechanism: .plain, name: "alice"))
        #expect(success.lifetime == .seconds(5))
        let response = try self.answer(SaslAuthenticateResponse.self, .saslAuthenticate, version, success.answer)
        #expect(response.errorCode == .noError)
        #expect(response.sessionLifetimeMs == (version == 0 ? 0 : 5000))
    }

    @Test("after the older handshake, tokens and responses are plain frames")
    func bareTokens() throws {
        var login = ServerLogin(try self.policy())
        guard case .answer = login.receive(self.handshake("PLAIN", 0), now: 0) else {
            Issue.record("the handshake failed")
            return
        }
        let step = login.receive(ByteSlice(Array("\0alice\0secret".utf8)), now: 0)
        #expect(
            step == .success(.init(login: .init(mechanism: .plain, name: "alice"), lifetime: nil, answer: .empty)))
    }

    @Test("a re-authentication must not change the mechanism or the user")
    func renewal() throws {
        let renewed = ServerLogin.Renewed(mechanism: .plain, name: "alice")
        func renew(_ mechanism: String, _ token: String) throws -> ServerLogin.Step {
            var login = ServerLogin(try self.policy(sessionMax: .seconds(5)), renewing: renewed)
            _ = login.receive(self.handshake(mechanism), now: 0)
            return login.receive(self.token(token), now: 0)
        }
        guard case .success = try renew("PLAIN", "\0alice\0secret") else {
            Issue.record("the renewal failed")
            return
        }
        guard case .refuse(let bytes, _) = try renew("PLAIN", "\0bob\0secret") else {
            Issue.record("another user renewed a login")
            return
        }
        let response = try self.answer(SaslAuthenticateResponse.self, .saslAuthenticate, 2, bytes)
        #expect(response.errorCode == .saslAuthenticationFailed)
        #expect(
            response.errorMessage == "Cannot change principals during re-authentication from User.alice: User.bob")
        #expect(
            try renew("SCRAM-SHA-256", "n,,n=alice,r=a")
                == .refuse(nil, reason: "re-authentication must use the mechanism PLAIN"))
    }

    @Test("modified or truncated frames never authenticate and never cause a crash")
    func mutations() throws {
        let policy = try self.policy()
        let frames = [self.handshake("PLAIN"), self.token("\0alice\0secret")].map(\.array)
        var random = SystemRandomNumberGenerator()
        for round in 0..<5000 {
            var login = ServerLogin(policy)
            var changed = frames[round % 2]
            switch round % 3 {
            case 0: changed.removeSubrange(Int.random(in: 0..<changed.count, using: &random)...)
            case 1: changed = (0..<Int.random(in: 0...64, using: &random)).map { _ in .random(in: 0...255) }
            default:
                for _ in 0..<3 { changed[.random(in: 0..<changed.count, using: &random)] = .random(in: 0...255) }
            }
            if round % 2 == 1 { _ = login.receive(ByteSlice(frames[0]), now: 0) }
            let step = login.receive(ByteSlice(changed), now: 0)
            // Changes of the correlation id and client id are harmless.
            if case .success(let success) = step { #expect(success.login.name == "alice") }
            if round % 2 == 0, case .success = step { Issue.record("a handshake alone logged in") }
        }
    }
}

@Suite("SCRAM credentials")
struct ScramCredentialsTests {
    private let credential = ScramCredential(salt: [1], storedKey: [2], serverKey: [3], iterations: 4096)

    private func snapshot(_ users: [String], endOffset: Offset) throws -> PublishedMetadata.Snapshot {
        var image = MetadataImage()
        for user in users {
            try image.apply(
                .userScramCredential(self.credential.record(key: .init(user: user, mechanism: 1))), at: 0, epoch: 0)
        }
        return .init(image: image, endOffset: endOffset, controller: .none)
    }

    @Test("the credentials on disk are used until the metadata is up to date")
    func stored() throws {
        let metadata = PublishedMetadata()
        let credentials = ScramCredentials(
            metadata: metadata,
            stored: .init(credentials: [.init(user: "node", mechanism: 1): self.credential], endOffset: 10))
        func known() -> [String] { ["node", "new"].filter { credentials.keys(of: $0, .sha256) != nil } }
        #expect(known() == ["node"])
        metadata.publish(try self.snapshot([], endOffset: 9))
        #expect(known() == ["node"])
        metadata.publish(try self.snapshot(["new"], endOffset: 10))
        #expect(known() == ["new"])
        #expect(credentials.keys(of: "new", .sha512) == nil)
    }
}
