import Core
import TestSupport
import Testing
import Wire

@testable import Metadata

/// The machine with a clock, and with one subscription whose interval is 30 s.
private struct Harness {
    var machine: ClientInstances
    var metrics = "*"
    var seconds: Int64 = 0

    init(instancesMax: Int = 100, seriesMax: Int = 100) {
        self.machine = ClientInstances(instancesMax: instancesMax, seriesMax: seriesMax)
    }

    var now: Instant { Instant(nanoseconds: 0) + .seconds(self.seconds) }

    var series: [[String]] { self.machine.pushingClients.map { $0.series.map(\.text) } }

    mutating func get(_ client: TelemetryClient = .numbered(1)) throws -> ClientInstances.OnGetSubscription {
        self.machine.getSubscription(try client.subscribed(to: self.metrics), of: client, now: self.now)
    }

    /// - Parameter knowing: the metrics of the subscription that the client has, if that is not the current one.
    mutating func push(
        _ bytes: [UInt8] = [], by client: TelemetryClient = .numbered(1), knowing: String? = nil,
        isTerminating: Bool = false, compression: Int8 = 0
    ) throws -> ErrorCode {
        let subscription = try client.subscribed(to: self.metrics)
        let action = self.machine.admitPush(
            subscriptionID: try client.subscribed(to: knowing ?? self.metrics).id, isTerminating: isTerminating,
            subscription, of: client, now: self.now)
        if case .respond(let error) = action { return error }
        let metrics = Result { () throws(PushedMetrics.Refusal) in
            try PushedMetrics(ByteSlice(bytes), compression: compression, bytesMax: 1 << 20, subscription: subscription)
        }
        return self.machine.finishPush(metrics, of: client, time: 1000)
    }

    mutating func expire(at seconds: Int64) {
        self.seconds = seconds
        self.machine.expire(now: self.now)
    }
}

struct ClientInstancesTests {
    private static func metric(_ name: String, _ value: Double, _ kind: OTLPMessage.Kind = .gauge) -> [UInt8] {
        OTLPMessage.metric(name, kind, points: [OTLPMessage.point(value)])
    }

    private static func gauges(_ count: Int) -> [UInt8] { (0..<count).flatMap { Self.metric("m\($0)", 1) } }

    @Test("requests before the end of the interval are throttled, except the first push")
    func throttling() throws {
        var test = Harness()
        #expect(try test.get() == .sendSubscription)
        #expect(try test.get() == .refuse(.throttlingQuotaExceeded))
        test.seconds = 15
        #expect(try test.push(Self.metric("a", 1)) == .noError)
        test.seconds = 44
        #expect(try test.push(Self.metric("a", 2)) == .throttlingQuotaExceeded)
        #expect(try test.get() == .refuse(.throttlingQuotaExceeded))
        #expect(test.series == [["a{} 1.0"]])
        test.seconds = 45
        #expect(try test.push(Self.metric("a", 3)) == .noError)
        #expect(test.series == [["a{} 3.0"]])
    }

    @Test("a changed subscription is announced at the next push, and its other series go")
    func change() throws {
        var test = Harness()
        #expect(try test.push(Self.metric("a", 1) + Self.metric("b", 1)) == .noError)
        test.metrics = "b"
        #expect(try test.push(knowing: "*") == .unknownSubscriptionID)
        #expect(test.series == [["b{} 1.0"]])
        #expect(try test.get() == .sendSubscription)
        #expect(try test.push(Self.metric("b", 2)) == .noError)
        test.metrics = ""
        #expect(try test.push(knowing: "b") == .unknownSubscriptionID)
        #expect((test.machine.count, test.machine.seriesCount) == (0, 0))
    }

    @Test("a client of which nothing is requested has no state")
    func unsubscribed() throws {
        var test = Harness()
        test.metrics = ""
        #expect(try test.get() == .sendSubscription)
        #expect(try test.push(Self.metric("a", 1)) == .noError)
        #expect(test.machine.count == 0)
    }

    @Test("a push that cannot be read removes the series, and after an unknown codec the client may ask at once")
    func unreadable() throws {
        var test = Harness()
        #expect(try test.push(Self.metric("a", 1)) == .noError)
        test.seconds = 30
        #expect(try test.push([0xff]) == .invalidRecord)
        #expect(test.series == [[]])
        #expect(try test.get() == .refuse(.throttlingQuotaExceeded))
        test.seconds = 60
        #expect(try test.push(compression: 9) == .unsupportedCompressionType)
        #expect(try test.get() == .sendSubscription)
    }

    @Test("a request needs an instance id that is not reserved", arguments: [KafkaUUID.zero, .clusterMetadata])
    func reserved(id: KafkaUUID) throws {
        var test = Harness()
        var client = TelemetryClient.numbered(1)
        client.instanceID = id
        #expect(try test.push(by: client) == .invalidRequest)
        #expect(try test.get(client) == .refuse(.invalidRequest))
    }

    @Test("a terminating push that is refused can be repeated")
    func refusedTermination() throws {
        var test = Harness()
        #expect(try test.push(knowing: "other", isTerminating: true) == .unknownSubscriptionID)
        #expect(try test.push(isTerminating: true, compression: 9) == .unsupportedCompressionType)
        #expect(try test.push(isTerminating: true) == .noError)
    }

    @Test("the terminating push is never early, is the last one, and stays for a minute")
    func termination() throws {
        var test = Harness()
        #expect(try test.push(Self.metric("a", 1)) == .noError)
        #expect(try test.push(Self.metric("a", 2), isTerminating: true) == .noError)
        #expect(try test.push(isTerminating: true) == .invalidRequest)
        test.expire(at: 59)
        #expect(try test.push() == .invalidRequest)
        #expect(test.series == [["a{} 2.0"]])
        test.expire(at: 60)
        #expect(test.machine.count == 0)
    }

    @Test("a client expires three intervals after its last push, and gives its room back")
    func expiry() throws {
        var test = Harness(instancesMax: 4)
        #expect(try test.push(Self.gauges(3)) == .noError)
        test.seconds = 30
        #expect(try test.push(Self.gauges(3)) == .noError)
        test.expire(at: 119)
        #expect(try test.get() == .sendSubscription)
        #expect(try test.get(.numbered(2)) == .requestNoMetrics)
        test.expire(at: 120)
        #expect((test.machine.count, test.machine.seriesCount) == (0, 0))
        #expect(try test.get(.numbered(2)) == .sendSubscription)
    }

    @Test("deltas are added up and stay when omitted, while totals and gauges are replaced")
    func sums() throws {
        var test = Harness()
        let delta = OTLPMessage.Kind.sum(isDelta: true)
        let both = Self.metric("delta", 2, delta) + Self.metric("total", 5, .sum(isDelta: false))
        let huge = Self.metric("delta", .greatestFiniteMagnitude, delta)
        let steps: [([UInt8], [String])] = [
            (both + Self.metric("gauge", 1), ["delta{} 2.0", "total{} 5.0", "gauge{} 1.0"]),
            (both, ["delta{} 4.0", "total{} 5.0"]), ([], ["delta{} 4.0"]),
            (huge, ["delta{} \(Double.greatestFiniteMagnitude)"]), (huge, []),
        ]
        for (bytes, series) in steps {
            test.seconds += 30
            #expect(try test.push(bytes) == .noError)
            #expect(test.series == [series])
        }
    }

    @Test("a user cannot throttle, end or overwrite the instance of another")
    func principals() throws {
        var test = Harness()
        #expect(try test.push(Self.metric("a", 1)) == .noError)
        #expect(try test.push(Self.metric("a", 9), by: .numbered(1, user: "eve"), isTerminating: true) == .noError)
        #expect(test.series == [["a{} 1.0"], ["a{} 9.0"]])
        test.seconds = 30
        #expect(try test.push() == .noError)
    }

    @Test("a client that invents instance ids leaves room for other hosts and accounts")
    func manyInstances() throws {
        var test = Harness(instancesMax: 40)
        let errors = try (1...12).map { try test.push(by: .numbered($0)) }
        #expect(errors == Array(repeating: .noError, count: 10) + [.throttlingQuotaExceeded, .throttlingQuotaExceeded])
        #expect(try test.get(.numbered(13, user: "alice.sub")) == .requestNoMetrics)
        #expect(try test.get(.numbered(14, host: 2)) == .sendSubscription)
        #expect(try test.get(.numbered(15, user: "bob")) == .sendSubscription)
        #expect(test.machine.refusedCount == 3)
    }

    @Test("a greedy client gets its share of the series, and takes none from a client that has them")
    func manySeries() throws {
        var test = Harness()
        #expect(try test.push(Self.gauges(20)) == .noError)
        #expect(try test.push(Self.gauges(500), by: .numbered(2)) == .noError)
        #expect(try test.push(Self.gauges(500), by: .numbered(3, host: 2)) == .noError)
        #expect(try test.push(Self.gauges(500), by: .numbered(4, user: "bob")) == .noError)
        test.seconds = 30
        #expect(try test.push(Self.gauges(21)) == .noError)
        #expect(test.machine.pushingClients.map(\.seriesCount) == [20, 5, 12, 15])
        #expect(test.machine.pushingClients.map(\.droppedCount) == [1, 495, 488, 485])
        #expect((test.machine.seriesCount, test.machine.droppedCount) == (52, 1469))
    }

    @Test("a report has the client's texts cut and in one line, and is read as it was written")
    func report() throws {
        var test = Harness()
        var client = TelemetryClient.numbered(1)
        client.clientID = "\n" + String(repeating: "x", count: 1000)
        #expect(
            try test.push(OTLPMessage.metric("m", points: [OTLPMessage.point(1, [("a", "b")])]), by: client) == .noError
        )
        let clients = test.machine.pushingClients
        #expect(clients.map(\.clientID) == ["\u{FFFD}" + String(repeating: "x", count: 254)])
        #expect(try [PushingClient](payload: clients.payload) == clients)
    }
}
