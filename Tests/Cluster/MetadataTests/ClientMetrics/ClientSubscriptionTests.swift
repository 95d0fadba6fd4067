import Configuration
import Core
import Metadata
import Testing

struct ClientSubscriptionTests {
    private func subscription(
        _ all: [[String: String]], of client: TelemetryClient = .numbered(1)
    ) throws -> ClientSubscription {
        ClientSubscription(of: client, among: try all.map { try MetricsSubscription($0) })
    }

    @Test("a client gets the metrics of all matching subscriptions at the shortest interval")
    func union() throws {
        let all = [
            ["metrics": "b., a.", "interval.ms": "900000"], ["metrics": "b.,c.", "interval.ms": "600000"],
            ["metrics": "*", "interval.ms": "100", "match": "client_id=other"],
        ]
        let subscription = try self.subscription(all)
        #expect((subscription.metrics, subscription.intervalMilliseconds) == (["a.", "b.", "c."], 600_000))
        #expect(try self.subscription(all + [["metrics": "*"]]).metrics == ["*"])
        let none = try self.subscription([all[2]])
        #expect((none.metrics, none.intervalMilliseconds) == ([], 300_000))
    }

    @Test("every pattern must match the whole of its property")
    func matching() throws {
        var client = TelemetryClient.numbered(1)
        client.clientID = "orders-1"
        client.softwareName = "librdkafka"
        client.port = 5000
        let cases = [
            "client_id=orders-\\d": true, "client_id=orders": false, "client_software_version=.*": false,
            "client_id=.*,client_software_name=java": false, "client_id=x,client_id=orders-1": true,
            "client_software_name = librd.* ,client_source_port=5000,client_source_address=10\\.0\\.0\\.1": true,
            "client_instance_id=\(client.instanceID)": true,
        ]
        for (match, isMatch) in cases {
            let subscription = try self.subscription([["metrics": "*", "match": match]], of: client)
            #expect(subscription.metrics.isEmpty != isMatch, "\(match)")
        }
    }

    @Test("the id changes with the client, the metrics and the interval, but not with their order")
    func identity() throws {
        let id = try self.subscription([["metrics": "a,b"]]).id
        #expect(try self.subscription([["metrics": "b"], ["metrics": "a"]]).id == id)
        #expect(try self.subscription([["metrics": "a"]]).id != id)
        #expect(try self.subscription([["metrics": "a,b", "interval.ms": "100"]]).id != id)
        #expect(try self.subscription([["metrics": "a,b"]], of: .numbered(2)).id != id)
    }
}

extension TelemetryClient {
    static func numbered(_ number: UInt64, user: String = "alice", host: Int = 1) -> TelemetryClient {
        TelemetryClient(
            instanceID: KafkaUUID(high: 1, low: number), principal: "User:\(user)", account: Account(of: user),
            address: "10.0.0.\(host)")
    }

    /// A subscription with an interval of 30 s.
    func subscribed(to metrics: String) throws -> ClientSubscription {
        ClientSubscription(of: self, among: [try MetricsSubscription(["metrics": metrics, "interval.ms": "30000"])])
    }
}
