import Core
import Inspection
import Testing

@Suite("A call for help")
struct HelpCallTests {
    private static let receivers = [
        Receiver(name: "ops", format: .slack, isDefault: true),
        Receiver(name: "team", format: .slack, isDefault: false),
    ]

    private static func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: 0) + .seconds(seconds) }

    private static func serving(inspectedAt time: Timestamp? = nil, since start: Timestamp = 0) -> HelpCall {
        var call = HelpCall(broker: 0, interval: .seconds(60), now: Self.at(0), time: start)
        if let time { call.inspected(at: time, now: Self.at(0)) }
        return call
    }

    private static func restarted(_ call: HelpCall) throws -> HelpCall {
        HelpCall(
            broker: 0, interval: .seconds(60), registrationTimeout: .seconds(60),
            memory: try #require(HelpCall.Memory(stored: call.memory.stored)), now: Self.at(0), time: 900_000)
    }

    /// Whether it begins to call at each of these times.
    @discardableResult
    private static func look(_ call: inout HelpCall, at seconds: Int64...) -> [Bool] {
        seconds.map {
            call.look(
                receivers: Self.receivers, cause: HelpCall.Cause(reason: ""), now: Self.at($0),
                time: Timestamp($0 * 1000))
        }
    }

    private static func health(of call: HelpCall) -> BrokerHealth {
        var health = BrokerHealth(time: 0)
        (health.inspectedAt, health.waitingSince) = (call.memory.inspectedAt, call.waitingSince)
        return BrokerHealth(stored: health.stored) ?? health
    }

    /// Delivers all pending notifications, and returns their events.
    private static func drain(_ call: inout HelpCall) -> [String] {
        var events: [String] = []
        while let next = call.pending.next.values.first {
            events += next.findings.map { "\(next.receiver) \($0.state) \($0.since)" }
            call.delivered(next)
        }
        return events
    }

    @Test("goes to the default receivers after three intervals, and ends with the next inspection")
    func course() {
        var call = Self.serving(inspectedAt: 7)
        #expect([89, 90].map { call.isInDoubt(now: Self.at($0)) } == [false, true])
        #expect(Self.look(&call, at: 179, 180, 240) == [false, true, false])
        call.inspected(at: 400_000, now: Self.at(400))
        #expect(Self.drain(&call) == ["ops firing 7", "ops resolved 7"])
    }

    @Test(
        "has the same id on brokers that saw different inspections, or none",
        arguments: [[7, 60_007], [nil, 7], [nil, nil]] as [[Int64?]])
    func sameID(times: [Int64?]) {
        var calls = zip(times, [5, 3] as [Timestamp]).map { time, start in
            Self.serving(inspectedAt: time.map { Timestamp($0) }, since: start)
        }
        let healths = calls.map(Self.health)
        for index in calls.indices {
            calls[index].heard(healths[1 - index], now: Self.at(90))
            #expect(Self.look(&calls[index], at: 270) == [true])
        }
        #expect(calls[0].pending.next.mapValues(\.id) == calls[1].pending.next.mapValues(\.id))
    }

    @Test("is made by a restarted broker before its registration times out, with the id of the others")
    func afterRestart() throws {
        var other = Self.serving(inspectedAt: 7)
        var call = try Self.restarted(other)
        #expect(Self.look(&call, at: 29, 30) == [false, true])
        Self.look(&other, at: 180)
        #expect(call.pending.next.mapValues(\.id) == other.pending.next.mapValues(\.id))
    }

    @Test("is left to the brokers that serve by one that starts")
    func whileStarting() throws {
        let other = Self.serving(inspectedAt: 7)
        var call = try Self.restarted(other)
        call.heard(Self.health(of: other), now: Self.at(15))
        #expect(Self.look(&call, at: 30, 45) == [false, true])
    }

    @Test("is not repeated by the next process, which sends its end", arguments: [true, false])
    func acrossRestarts(wasDelivered: Bool) throws {
        var first = Self.serving(inspectedAt: 7)
        Self.look(&first, at: 180)
        var events = wasDelivered ? Self.drain(&first) : []
        var second = try Self.restarted(first)
        #expect(Self.look(&second, at: 30) == [false])
        second.started(now: Self.at(40), time: 940_000)
        #expect(second.finding == first.finding)
        second.inspected(at: 950_000, now: Self.at(50))
        events += Self.drain(&second)
        #expect(events == ["ops firing 7", "ops resolved 7"])
    }

    @Test("ends when another broker knows of an inspection after the call, but not of one before it")
    func hearsay() {
        var call = Self.serving(inspectedAt: 7)
        Self.look(&call, at: 180)
        let isCalling = [60_007, 180_001].map { (time: Timestamp) in
            call.heard(Self.health(of: Self.serving(inspectedAt: time)), now: Self.at(200))
            return call.finding != nil
        }
        #expect(isCalling == [true, false])
    }

    @Test("does not count the time in which its process was paused")
    func paused() {
        var call = Self.serving(inspectedAt: 7)
        let times: [Int64] = [5, 10] + stride(from: 1000, to: 2000, by: 5)
        let first = times.first { seconds in
            call.running(period: .seconds(5), now: Self.at(seconds))
            return Self.look(&call, at: seconds) == [true]
        }
        #expect(first == 1170)
    }

    @Test("names the brokers whose replicas the inspector lacks")
    func missingReplicas() {
        #expect(HelpCall.Cause(inspector: 2, missing: []).reason.hasSuffix("broker 2 is down or cannot commit"))
        #expect(HelpCall.Cause(inspector: 2, missing: [0]).reason.hasSuffix("is not in sync on broker 0"))
    }
}
