import Administration
import Client
import Core
import Messages
import Synchronization
import Testing
import Wire

struct DeleteTopicsTests {
    private static func response(_ codes: [(name: String, code: ErrorCode)]) -> DeleteTopicsResponse {
        var response = DeleteTopicsResponse()
        for (name, code) in codes {
            var result = DeleteTopicsResponse.DeletableTopicResult()
            result.name = name
            result.errorCode = code
            response.responses.append(result)
        }
        return response
    }

    @Test("each topic keeps its result when those above a quota are deleted later", arguments: [false, true])
    func quota(laterRequestFails: Bool) async throws {
        let first = Self.response([("a", .noError), ("b", .policyViolation), ("c", .throttlingQuotaExceeded)])
        let later = Self.response([("c", .noError)])
        let isFirst = Mutex(true)
        let broker = try FakeBroker { request in
            guard request.key == .deleteTopics else { return .usual }
            if isFirst.withLock({ exchange(&$0, with: false) }) { return .message(first) }
            // A response of the wrong version is malformed.
            return .message(later, version: laterRequestFails ? 1 : nil)
        }
        defer { broker.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let cluster = ClusterClient(broker.configuration, runtime: runtime)
        defer { cluster.close() }
        let errors = try await Admin(cluster, timeout: .seconds(3600)).deleteTopics(["a", "b", "c"])
        #expect(errors.keys.sorted() == (laterRequestFails ? ["b", "c"] : ["b"]))
        #expect(errors["b"]?.code == .refused(.policyViolation))
    }

    @Test("topics that a quota admits only after the timeout are refused without another request")
    func quotaBeyondTimeout() async throws {
        var throttled = Self.response([("a", .noError), ("b", .throttlingQuotaExceeded)])
        throttled.throttleTimeMs = 31_000
        let response = throttled
        let requestCount = Mutex(0)
        let broker = try FakeBroker { request in
            guard request.key == .deleteTopics else { return .usual }
            requestCount.withLock { $0 += 1 }
            return .message(response)
        }
        defer { broker.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let cluster = ClusterClient(broker.configuration, runtime: runtime)
        defer { cluster.close() }
        let errors = try await Admin(cluster, timeout: .seconds(30)).deleteTopics(["a", "b"])
        #expect(errors.mapValues(\.code) == ["b": .refused(.throttlingQuotaExceeded)])
        #expect(requestCount.withLock { $0 } == 1)
    }
}
