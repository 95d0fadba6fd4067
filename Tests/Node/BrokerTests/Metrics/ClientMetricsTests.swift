import Assembly
import Core
import Messages
import System
import TestSupport
import Testing
import Wire

/// A node, and a connection that sends requests also if they are not advertised.
private struct TelemetryNode {
    let node: TestNode
    let peer: RawPeer

    init(properties: [String: String] = [:]) throws {
        self.node = try TestNode(seed: 1, properties: properties)
        try self.node.start()
        try #require(self.node.runUntilServing())
        self.peer = RawPeer(self.node)
    }

    func ask<Message: KafkaRequest>(
        _: Message.Type, version: Int16 = 0, _ fill: (inout Message) -> Void = { _ in }
    ) throws -> Message.Response {
        let request = OrderedRequest(Message.self, version, fill)
        self.peer.send(request.key, request.version, body: request.encode)
        let frame = try #require(self.peer.answer())
        return try #require(try request.decode(frame) as? Message.Response)
    }

    /// Replaces all configs of a subscription.
    func subscribe(_ configs: [String: String], name: String = "s") throws -> ErrorCode? {
        var resource = AlterConfigsRequest.AlterConfigsResource()
        resource.resourceType = 16
        resource.resourceName = name
        resource.configs = configs.map { name, value in made(.init()) { ($0.name, $0.value) = (name, value) } }
        return try self.ask(AlterConfigsRequest.self) { $0.resources = [resource] }.responses.first?.errorCode
    }

    func push(_ bytes: [UInt8], to subscription: GetTelemetrySubscriptionsResponse) throws -> ErrorCode {
        try self.ask(PushTelemetryRequest.self) {
            $0.clientInstanceId = subscription.clientInstanceId
            $0.subscriptionId = subscription.subscriptionId
            $0.metrics = ByteSlice(bytes)
        }.errorCode
    }

    var advertised: [Int16] {
        get throws { try self.ask(ApiVersionsRequest.self).apiKeys.map(\.apiKey).filter { $0 == 71 || $0 == 72 } }
    }

    func lines(beginning prefix: String) -> [String] {
        let text = self.node.node.map { MetricText.render($0.metrics, as: .openMetrics) } ?? ""
        return text.split(separator: "\n").filter { $0.hasPrefix(prefix) }.map(String.init)
    }
}

struct ClientMetricsTests {
    private static let gauge = OTLPMessage.metric("a", points: [OTLPMessage.point(1)])

    @Test("the APIs are advertised only while a subscription exists, and are answered afterwards too")
    func advertising() throws {
        let test = try TelemetryNode()
        defer { test.node.kill() }
        #expect(try test.advertised == [])
        #expect(try test.subscribe(["metrics": "*"]) == .noError)
        #expect(try test.advertised == [71, 72])
        let subscription = try test.ask(GetTelemetrySubscriptionsRequest.self)
        #expect(try test.push(Self.gauge, to: subscription) == .noError)
        #expect(try test.subscribe([:]) == .noError)
        #expect(try test.advertised == [])
        #expect(test.lines(beginning: "apus_client_") == [])
        #expect(try test.push(Self.gauge, to: subscription) == .unknownSubscriptionID)
        let none = try test.ask(GetTelemetrySubscriptionsRequest.self)
        #expect((none.errorCode, none.requestedMetrics, none.pushIntervalMs) == (.noError, [], 300_000))
    }

    @Test("subscriptions are in effect after a restart")
    func restart() throws {
        let test = try TelemetryNode()
        defer { test.node.kill() }
        #expect(try test.subscribe(["metrics": "a"]) == .noError)
        #expect(test.node.shutDown() == true)
        try test.node.start()
        try #require(test.node.runUntilServing())
        #expect(try test.node.ask(GetTelemetrySubscriptionsRequest()).requestedMetrics == ["a"])
    }

    @Test("a client is matched by its connection, and gets an id and the limits")
    func subscription() throws {
        let test = try TelemetryNode(properties: ["telemetry.max.bytes": "20"])
        defer { test.node.kill() }
        let match = "client_software_name=lib,client_software_version=1\\.2,client_source_address=127.0.0.1"
        #expect(try test.subscribe(["metrics": "a,b", "interval.ms": "1000", "match": match]) == .noError)
        #expect(try test.ask(GetTelemetrySubscriptionsRequest.self).requestedMetrics == [])
        _ = try test.ask(ApiVersionsRequest.self, version: 3) {
            $0.clientSoftwareName = "lib"
            $0.clientSoftwareVersion = "1.2"
        }
        let first = try test.ask(GetTelemetrySubscriptionsRequest.self)
        #expect(first.clientInstanceId != .zero)
        #expect((first.requestedMetrics, first.pushIntervalMs, first.telemetryMaxBytes) == (["a", "b"], 1000, 20))
        #expect((first.acceptedCompressionTypes, first.deltaTemporality) == ([4, 3, 1, 2], false))
        let again = try test.ask(GetTelemetrySubscriptionsRequest.self) { $0.clientInstanceId = first.clientInstanceId }
        #expect(again.errorCode == .throttlingQuotaExceeded)
        #expect(try test.push(Self.gauge, to: first) == .telemetryTooLarge)
    }

    @Test("pushed names and attributes are only labels in the metrics, until the client expires")
    func exposition() throws {
        let test = try TelemetryNode()
        defer { test.node.kill() }
        #expect(try test.subscribe(["metrics": "*", "interval.ms": "1000"]) == .noError)
        let subscription = try test.ask(GetTelemetrySubscriptionsRequest.self)
        let point = OTLPMessage.point(2, [("principal", "\"} 1\n# EOF\\")])
        let sum = OTLPMessage.metric("apus_requests_total", .sum(isDelta: true), points: [point])
        #expect(try test.push(Self.gauge + sum, to: subscription) == .noError)
        let client = #"client_id="",client_instance_id="\#(subscription.clientInstanceId)""#
        #expect(
            test.lines(beginning: "apus_client_") == [
                #"apus_client_cumulative_total{attribute_principal="\"} 1\#u{FFFD}# EOF\\",\#(client),"#
                    + #"name="apus_requests_total",principal="User:ANONYMOUS"} 2"#,
                #"apus_client_value{\#(client),name="a",principal="User:ANONYMOUS"} 1"#,
            ])
        _ = test.node.machine.run(for: .seconds(71)) { false }
        #expect(test.lines(beginning: "apus_client_") == [])
        #expect(test.lines(beginning: "apus_telemetry_series") == ["apus_telemetry_series 0"])
    }

    @Test("the configured limits of clients and series apply")
    func limits() throws {
        let test = try TelemetryNode(properties: [
            "apus.telemetry.instances.max": "4", "apus.telemetry.series.max": "8",
        ])
        defer { test.node.kill() }
        #expect(try test.subscribe(["metrics": "*"]) == .noError)
        let first = try test.ask(GetTelemetrySubscriptionsRequest.self)
        #expect(try test.ask(GetTelemetrySubscriptionsRequest.self).requestedMetrics == [])
        let five = OTLPMessage.metric("a", points: (0..<5).map { OTLPMessage.point(1, [("n", "\($0)")]) })
        #expect(try test.push(five, to: first) == .noError)
        #expect(
            test.lines(beginning: "apus_telemetry_") == [
                "apus_telemetry_instances 1", "apus_telemetry_instances_refused_total 1",
                "apus_telemetry_points_dropped_total 3", "apus_telemetry_series 2",
            ])
    }

    @Test("subscriptions are validated, described and listed")
    func configs() throws {
        let test = try TelemetryNode()
        defer { test.node.kill() }
        let refused: [[String: String]: ErrorCode] = [
            ["other": "1"]: .invalidRequest, ["interval.ms": "99"]: .invalidRequest,
            ["interval.ms": "3600001"]: .invalidRequest, ["interval.ms": "x"]: .invalidConfig,
            ["match": "host=a"]: .invalidConfig, ["match": "client_id=("]: .invalidConfig,
            ["match": "client_id"]: .invalidConfig, ["match": String(repeating: "x", count: 32767)]: .invalidConfig,
        ]
        for (configs, error) in refused { #expect(try test.subscribe(configs) == error) }
        #expect(try test.subscribe(["metrics": "*"], name: "") == .invalidRequest)
        #expect(try test.subscribe(["metrics": "a, b,a"]) == .noError)
        #expect(try test.ask(ListConfigResourcesRequest.self).configResources.map(\.resourceName) == ["s"])
        let described = try test.ask(DescribeConfigsRequest.self, version: 4) {
            $0.resources = [made(.init()) { ($0.resourceType, $0.resourceName) = (16, "s") }]
        }
        #expect(
            described.results.flatMap(\.configs).map { "\($0.name)=\($0.value ?? "null") \($0.configSource)" }
                == ["interval.ms=300000 5", "match= 5", "metrics=a,b 7"])
    }
}
