import Client
import Core
import Messages
import Networking
import Synchronization
import System
import TestSupport
import Testing
import Wire

@Suite("Connecting to a broker")
struct ConnectingTests {
    /// Sends a request to broker 1, whose address is learned from the metadata.
    private static func ask<Message: KafkaRequest>(
        _ message: Message, _ broker: FakeBroker
    ) async throws -> Message.Response {
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let cluster = ClusterClient(broker.configuration, runtime: runtime)
        defer { cluster.close() }
        return try await cluster.request(message, to: .broker(1))
    }

    @Test("succeeds if the broker does not know the newest version of ApiVersions")
    func oldVersions() async throws {
        let broker = try FakeBroker { request in
            guard request.key == .apiVersions, request.version > 0 else { return .usual }
            var refusal = ApiVersionsResponse()
            refusal.errorCode = .unsupportedVersion
            refusal.apiKeys = [ApiVersionsResponse.ApiVersion()]
            return .message(refusal, version: 0)
        }
        defer { broker.stop() }
        #expect(try await Self.ask(MetadataRequest(), broker).brokers.count == 1)
    }

    @Test("succeeds over a slow line")
    func slowLine() async throws {
        let broker = try FakeBroker { request in
            request.key == .apiVersions ? .message(FakeBroker.versions(), after: .milliseconds(1200)) : .usual
        }
        defer { broker.stop() }
        #expect(try await Self.ask(MetadataRequest(), broker).brokers.count == 1)
    }

    @Test("fails after one attempt if the password is wrong")
    func wrongPassword() async throws {
        let logins = Mutex(0)
        let broker = try FakeBroker { request in
            switch request.key {
            case .saslHandshake: return .message(SaslHandshakeResponse())
            case .saslAuthenticate:
                logins.withLock { $0 += 1 }
                var refusal = SaslAuthenticateResponse()
                (refusal.errorCode, refusal.errorMessage) = (.saslAuthenticationFailed, "wrong password")
                return .message(refusal)
            default: return .usual
            }
        }
        defer { broker.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        var configuration = broker.configuration
        configuration.login = ClientLogin(.plain, user: "alice", password: "wrong")
        let cluster = ClusterClient(configuration, runtime: runtime)
        defer { cluster.close() }
        let error = await #expect(throws: ClientError.self) { try await cluster.request(MetadataRequest()) }
        #expect(error?.code == .unauthenticated)
        #expect(error?.message.hasSuffix("wrong password") == true)
        #expect(logins.withLock { $0 } == 1)
    }

    @Test("leaves a broker that stands aside, but repeats no request that it has begun")
    func standingAside() async throws {
        let deletions = Mutex(0)
        let isReached = Mutex(false)
        let delete: @Sendable () -> FakeBroker.Answer = {
            deletions.withLock { $0 += 1 }
            return .message(DeleteTopicsResponse(), after: .milliseconds(100))
        }
        let healthy = try FakeBroker { request in
            isReached.withLock { $0 = true }
            return request.key == .deleteTopics ? delete() : .usual
        }
        defer { healthy.stop() }
        var leaderless = healthy.metadata
        leaderless.topics[0].partitions[0].leaderId = .none
        let aside = try FakeBroker { [leaderless] request in
            request.key == .metadata ? .message(leaderless) : request.key == .deleteTopics ? delete() : .usual
        }
        defer { aside.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let cluster = ClusterClient(aside.configuration, runtime: runtime)
        defer { cluster.close() }
        cluster.loop.execute { cluster.requestRefresh() }
        _ = try await cluster.request(DeleteTopicsRequest())
        #expect(deletions.withLock { $0 } == 1)
        let hasLeft = eventually {
            cluster.loop.execute { cluster.requestRefresh() }
            return isReached.withLock { $0 }
        }
        #expect(hasLeft)

        // Like `Admin`, this client keeps no metadata.
        let servers = aside.configuration.bootstrapServers + healthy.configuration.bootstrapServers
        let asking = ClusterClient(ClientConfiguration(bootstrapServers: servers), runtime: runtime)
        defer { asking.close() }
        #expect(try await asking.request(MetadataRequest()).topics[0].partitions[0].leaderId == .none)
        #expect(try await asking.request(MetadataRequest()).topics[0].partitions[0].leaderId != .none)
    }

    @Test("is not repeated for a slow request during which the metadata gets old")
    func slowRequest() async throws {
        let deletions = Mutex(0)
        let refreshes = Mutex(0)
        let broker = try FakeBroker { request in
            if request.key == .metadata { refreshes.withLock { $0 += 1 } }
            guard request.key == .deleteGroups else { return .usual }
            deletions.withLock { $0 += 1 }
            return .message(DeleteGroupsResponse(), after: .milliseconds(1500))
        }
        defer { broker.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        var configuration = broker.configuration
        configuration.metadataMaxAge = .milliseconds(100)
        let cluster = ClusterClient(configuration, runtime: runtime)
        defer { cluster.close() }
        cluster.loop.execute { cluster.requestRefresh() }
        _ = try await cluster.request(DeleteGroupsRequest())
        #expect(deletions.withLock { $0 } == 1)
        let count = refreshes.withLock { $0 }
        let goesOn = eventually { refreshes.withLock { $0 } > count }
        #expect(goesOn)
    }

    @Test("is not repeated for a slow change behind which a refresh waits")
    func refreshBehindChange() async throws {
        let deletions = Mutex(0)
        let broker = try FakeBroker { request in
            guard request.key == .deleteTopics else { return .usual }
            deletions.withLock { $0 += 1 }
            return .message(DeleteTopicsResponse(), after: .milliseconds(1500))
        }
        defer { broker.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let cluster = ClusterClient(broker.configuration, runtime: runtime)
        defer { cluster.close() }
        await withCheckedContinuation { (done: CheckedContinuation<Void, Never>) in
            _ = cluster.loop.execute {
                cluster.ask(DeleteTopicsRequest(), of: .anyBroker, deadline: .distantFuture) { _ in done.resume() }
                cluster.requestRefresh()
            }
        }
        #expect(deletions.withLock { $0 } == 1)
    }

    @Test("An API that the broker does not know is unsupported, not malformed")
    func unsupported() async throws {
        let broker = try FakeBroker(unsupported: [.consumerGroupDescribe])
        defer { broker.stop() }
        let error = await #expect(throws: ClientError.self) {
            try await Self.ask(ConsumerGroupDescribeRequest(), broker)
        }
        #expect(error?.code == .unsupported)
    }
}
