import Controller
import Core
import Messages
import Metadata
import Testing

struct FencingTests {
    @Test("A fenced broker leaves every ISR, and new leaders are elected, as in the log of Kafka 4.3.1")
    func sessionTimeout() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0, 1, 2])
        let topic = try test.createTopic("alpha", replicas: [[2, 0, 1], [0, 1, 2], [1, 2, 0]])
        let epoch = try #require(test.image.brokers[2]?.epoch)
        test.now = test.now + .seconds(8)
        try test.heartbeat(0)
        try test.heartbeat(1)
        #expect(try test.tick(after: .milliseconds(999)) == [])
        #expect(
            try test.tick(after: .milliseconds(1)) == [
                partitionChange(topic, 0, isr: [0, 1], leader: 0),
                partitionChange(topic, 1, isr: [0, 1]),
                partitionChange(topic, 2, isr: [1, 0]),
                brokerChange(2, epoch: epoch, fenced: 1),
            ])
        #expect(try test.replay() == test.image)
    }

    @Test("Only a second of a stall of the controller counts against a session")
    func stalledController() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0])
        test.controller.responded(now: test.now)
        test.now = test.now + .seconds(20)
        // Other work can cause a tick before the controller has read the waiting heartbeats.
        let late = try test.run { $0.tick(now: $1.now, time: $1.time, appendOffset: $1.appendOffset) }
        #expect(late.records == [])
        for second in 2...9 {
            test.controller.responded(now: test.now)
            try test.tick(after: .seconds(1))
            let isExpired = second == 9
            #expect(test.image.brokers[0]?.isFenced == isExpired)
        }
    }

    @Test("A controller whose commits are always slow fences only the dead broker")
    func slowController() throws {
        var test = try TestController()
        try test.start([0, 1])
        for _ in 0..<9 {
            test.controller.responded(now: test.now)
            try test.heartbeat(0)
            try test.tick(after: .seconds(10))
            #expect(test.image.brokers[0]?.isFenced == false)
        }
        #expect(test.image.brokers[1]?.isFenced == true)
    }

    @Test("A broker whose connection is lost is fenced after the grace period")
    func lostConnection() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0])
        let epoch = try #require(test.image.brokers[0]?.epoch)
        test.controller.brokerConnectionLost(0, now: test.now)
        #expect(test.controller.nextDeadline == test.now + .milliseconds(200))
        #expect(try test.tick(after: .milliseconds(199)) == [])
        #expect(try test.tick(after: .milliseconds(1)) == [brokerChange(0, epoch: epoch, fenced: 1)])
    }

    @Test("A heartbeat or a new connection ends the grace period")
    func renewedConnection() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0])
        test.controller.brokerConnectionLost(0, now: test.now)
        test.controller.brokerConnectionRestored(0)
        #expect(test.controller.nextDeadline == test.now + .seconds(9))
        test.controller.brokerConnectionLost(0, now: test.now)
        try test.heartbeat(0)
        #expect(test.controller.nextDeadline == test.now + .seconds(9))
    }

    @Test("A broker that refuses connections is fenced immediately")
    func refusedConnection() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0])
        let epoch = try #require(test.image.brokers[0]?.epoch)
        test.controller.brokerConnectionLost(0, now: test.now)
        test.controller.brokerConnectionRefused(0, now: test.now)
        #expect(test.controller.nextDeadline == test.now)
        #expect(try test.tick(after: .zero) == [brokerChange(0, epoch: epoch, fenced: 1)])
    }

    @Test("With apus.broker.disconnect.fencing.ms=0, only the session timeout fences a broker")
    func withoutGrace() throws {
        var test = try TestController { ($0.idleIntervalMax, $0.disconnectGrace) = (.zero, .zero) }
        try test.start([0])
        test.controller.brokerConnectionLost(0, now: test.now)
        test.controller.brokerConnectionRefused(0, now: test.now)
        #expect(test.controller.nextDeadline == test.now + .seconds(9))
    }

    @Test("A new process of a fenced broker is registered immediately")
    func replacedProcess() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0])
        test.controller.brokerConnectionRefused(0, now: test.now)
        _ = try test.tick(after: .zero)
        test.controller.brokerConnectionRestored(0)
        let answer = try test.register(0, incarnation: 2).response
        #expect(answer.errorCode == .noError)
    }

    @Test("A new controller fences a broker that refuses connections immediately, a silent one later")
    func takeOver() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0, 1])
        let epochs = test.image.brokers.mapValues(\.epoch)
        test.now = test.now + .seconds(60)
        test.controller = Controller(
            configuration: test.controller.configuration, rules: TestRules(), image: try test.replay(),
            random: SeededRandom(seed: 1), now: test.now)
        test.controller.brokerConnectionRefused(1, now: test.now)
        #expect(try test.tick(after: .zero) == [brokerChange(1, epoch: epochs[1] ?? -1, fenced: 1)])
        #expect(try test.tick(after: .milliseconds(8999)) == [])
        #expect(try test.tick(after: .milliseconds(1)) == [brokerChange(0, epoch: epochs[0] ?? -1, fenced: 1)])
    }

    /// When a silent broker is fenced after a controller change, if the previous controller received the last heartbeat
    /// `silence` ago.
    private func fencingTime(
        silence: Interval, change: (inout ControllerConfiguration) -> Void = { _ in }
    ) throws -> Interval {
        var test = try TestController {
            $0.idleIntervalMax = .zero
            $0.isLeaderBalancingEnabled = false
            change(&$0)
        }
        try test.start([0])
        test.now = test.now + .seconds(100)
        test.controller = Controller(
            configuration: test.controller.configuration, rules: TestRules(), image: try test.replay(),
            random: SeededRandom(seed: 1), leaderHeardAt: test.now - silence, now: test.now)
        let deadline = test.controller.nextDeadline
        let epoch = try #require(test.image.brokers[0]?.epoch)
        let takeOver = test.now
        #expect(try test.tick(after: deadline - takeOver - .milliseconds(1)) == [])
        #expect(try test.tick(after: .milliseconds(1)) == [brokerChange(0, epoch: epoch, fenced: 1)])
        return deadline - takeOver
    }

    @Test("A broker that failed together with the previous controller is fenced when its session expires")
    func silentTogether() throws {
        #expect(try self.fencingTime(silence: .zero) == .milliseconds(9000))
        #expect(try self.fencingTime(silence: .milliseconds(3500)) == .milliseconds(5500))
    }

    @Test("After any time without a controller, a broker has half a session timeout to contact the new one")
    func halfSession() throws {
        #expect(try self.fencingTime(silence: .milliseconds(4501)) == .milliseconds(4500))
        #expect(try self.fencingTime(silence: .seconds(60)) == .milliseconds(4500))
    }

    @Test("A broker has time to find the new controller, but at most one session timeout")
    func discovery() throws {
        #expect(try self.fencingTime(silence: .seconds(60)) { $0.leaderDiscoveryTime = .seconds(6) } == .seconds(6))
        #expect(try self.fencingTime(silence: .seconds(60)) { $0.sessionTimeout = .seconds(3) } == .seconds(3))
    }

    @Test("After its first heartbeat to the new controller, a broker has a full session timeout")
    func heardAgain() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0])
        test.now = test.now + .seconds(60)
        test.controller = Controller(
            configuration: test.controller.configuration, rules: TestRules(), image: try test.replay(),
            random: SeededRandom(seed: 1), leaderHeardAt: test.now - .seconds(3), now: test.now)
        test.now = test.now + .seconds(1)
        _ = try test.heartbeat(0)
        #expect(test.controller.nextDeadline == test.now + .seconds(9))
    }

    @Test("An idle log gets a no-op record")
    func idle() throws {
        var test = try TestController()
        #expect(try test.tick(after: .milliseconds(499)) == [])
        #expect(try test.tick(after: .milliseconds(1)) == [.noOp(NoOpRecord())])
        #expect(try test.tick(after: .milliseconds(499)) == [])
    }
}
