import Administration
import Client
import Core
import Messages
import Operations
import Testing

struct ApplierTests {
    private static let ruleCount = 20

    /// Applies a set of rules with the names `SET-0`, `SET-1` and so on, and returns the failures.
    private static func applyRules(of set: String, _ cluster: ClusterClient) async throws -> [String] {
        var files = ResourceFiles(variables: [:]) { _ in nil }
        for index in 0..<Self.ruleCount {
            files.read("{kind: AlertRule, name: \(set)-\(index), group: g, measure: records, threshold: 5}", file: "f")
        }
        let applier = Applier(Admin(cluster), files.resources, options: ApplyOptions(set: set))
        return try await applier.execute(try await applier.plan())
    }

    private static func callRules(_ method: String, _ body: String, _ cluster: ClusterClient) async throws -> JSONValue?
    {
        var request = CommandRequest()
        request.method = method
        request.path = "/apus/v1/alerts/rules"
        request.body = ByteSlice(Array(body.utf8))
        return JSONValue(try await cluster.request(request, timeout: APICluster.patience).body.array)
    }

    @Test("a set does not take an equal rule for its own that another client adds during the run")
    func equalRule() throws {
        try APICluster.run(APICluster.inspection) { api in
            try api.play("until GET findings -> 200 inspector=1")
            #expect(try api.withKafka { try await Self.applyRules(of: "old", $0) } == [])
            let last = "new-\(Self.ruleCount - 1)"
            let other = api.makeKafka()
            defer { other.close() }
            let failures: [String] = try api.withKafka { cluster in
                async let failures = Self.applyRules(of: "new", cluster)
                while try await Self.callRules("GET", "", other)?["data"]?.array?.count == Self.ruleCount {
                    try await other.pause(for: .milliseconds(1))
                }
                let rule = #"{"name": "\#(last)", "group": "g", "measure": "records", "threshold": 5}"#
                _ = try await Self.callRules("POST", rule, other)
                return try await failures
            }
            #expect(failures == ["f:1: AlertRule \(last): another client has just created it"])
        }
    }
}
