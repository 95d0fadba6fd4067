import Core
import Testing
import Wire

@testable import Metadata

struct BrokerWatchTests {
    private var watch = BrokerWatch(threshold: second, directoryCount: 1, loopCount: 1, now: Instant(nanoseconds: 0))
    private var now = Instant(nanoseconds: 0)

    private var report: LivenessReport { self.watch.report(of: 1, epoch: 7, allowsDemotion: true) }

    init() throws { self.watch.peers.follow(try image(zones: ["a", "b", "c"]), as: 1) }

    @discardableResult
    private mutating func tick(_ count: Int = 1, every step: Interval = second.beat) -> [BrokerWatch.Effect] {
        (0..<count).flatMap { _ in
            self.now = self.now + step
            return self.watch.tick(now: self.now, doubtsStore: false)
        }
    }

    @Test("A broker has five witnesses at most, in other zones first")
    func witnesses() throws {
        let image = try image(zones: ["a", "a", "b", "b", "b", "c", "c", "c"])
        let witnesses = image.brokerIDs.filter { id in
            var peers = PeerWatch()
            peers.follow(image, as: id)
            return peers.brokers.contains(1)
        }
        #expect(witnesses == [3, 4, 5, 6, 7])
    }

    @Test("Brokers whose ids are grouped by zone have equally many subjects")
    func evenWitnesses() throws {
        let image = try image(zones: ["a", "b", "c"].flatMap { Array(repeating: $0, count: 10) })
        for id in image.brokerIDs {
            var peers = PeerWatch()
            peers.follow(image, as: id)
            #expect(peers.brokers.count == 5)
        }
    }

    @Test("A peer is silent only after it has answered once, and one of Kafka is called once")
    mutating func firstAnswer() {
        #expect(self.tick() == [.call(2, 7), .call(3, 7), .flush(directory: 0)])
        self.watch.peers.answered(.none, by: 2, epoch: 7)
        self.watch.peers.answered(.unsupported, by: 3, epoch: 7)
        #expect(self.tick() == [.call(2, 7)])
        #expect(self.report.peers == [])
        self.watch.peers.answered(.heard, by: 2, epoch: 7)
        self.tick(3)
        #expect(self.report.peers == [.init(id: 2, epoch: 7, silence: .milliseconds(600))])
    }

    @Test("A pause of the watcher counts as two beats")
    mutating func ownPause() {
        self.tick()
        self.watch.peers.answered(.heard, by: 2, epoch: 7)
        self.tick(every: .seconds(60))
        #expect(self.report.peers.map(\.silence) == [.milliseconds(400)])
        #expect(self.report.flushWait == .milliseconds(400))
    }

    @Test("Five ticks are a full threshold, also after a tick that was a little late")
    mutating func lateTick() {
        self.tick(every: .milliseconds(203))
        self.watch.peers.answered(.heard, by: 2, epoch: 7)
        self.tick(every: .milliseconds(197))
        self.tick(4)
        #expect(self.report.peers.map(\.silence) == [.seconds(1)])
    }

    @Test("Loops are pinged only while a flush is late")
    mutating func stall() {
        #expect(!self.tick(3).contains(.ping(loop: 0)))
        #expect(self.tick() == [.ping(loop: 0)])
        self.tick(3)
        #expect([self.report.flushWait, self.report.loopStall] == [.milliseconds(1200), .milliseconds(600)])
        self.watch.flushed(directory: 0, now: self.now)
        self.watch.turned(loop: 0)
        #expect([self.report.flushWait, self.report.loopStall] == [.zero, .zero])
        #expect([self.report.flushTime, self.report.flushPeak] == [.milliseconds(1200), .milliseconds(1200)])
    }

    @Test("Witnesses carry the reports while a flush is late, even if a controller answers")
    mutating func relay() {
        self.tick(3)
        #expect(!self.watch.isFlushLate)
        self.tick()
        #expect(self.watch.isFlushLate)
        self.watch.controllerAnswered(LivenessAnswer(asksAboutStore: false))
        #expect(self.watch.isFlushLate)
        self.watch.flushed(directory: 0, now: self.now)
        #expect(!self.watch.isFlushLate)
    }

    @Test("A witness does not pass on a report that may be old", arguments: [500, 501] as [Int64])
    func lateRelay(ageMs: Int64) {
        #expect(self.watch.relaysReport(calledAt: self.now, now: self.now + .milliseconds(ageMs)) == (ageMs == 500))
    }

    @Test("A directory that is offline may hang")
    mutating func offline() {
        self.tick(9)
        self.watch.tookOffline(directory: 0)
        #expect(!self.tick(9).contains(.flush(directory: 0)))
        #expect(self.report.flushWait == .zero)
    }

    @Test("The store is probed only while a broker doubts it")
    mutating func store() {
        #expect(!self.tick(6).contains(.askStore))
        self.watch.controllerAnswered(LivenessAnswer(asksAboutStore: true))
        #expect(self.tick(6).count { $0 == .askStore } == 1)
        #expect(self.report.storeOutage == .seconds(1))
        self.watch.storeAnswered(works: true)
        #expect(self.report.storeOutage == .zero && self.report.isStoreConfirmed)
    }

    @Test("A broker is isolated when no node answers, but not when the others were killed")
    mutating func isolation() {
        self.tick()
        for id: NodeID in [2, 3] { self.watch.peers.answered(.heard, by: id, epoch: 7) }
        self.watch.controllerAnswered(LivenessAnswer(asksAboutStore: false))
        self.tick(9)
        #expect(!self.watch.isIsolated)
        self.tick()
        #expect(self.watch.isIsolated)
        self.watch.peers.answered(.refused, by: 2, epoch: 7)
        #expect(!self.watch.isIsolated)
    }

    @Test("A broker that is replaced during a hang misses that until its metadata has caught up")
    mutating func replacement() throws {
        self.watch.appliedOffset = 10
        #expect(!self.tick(5).contains(.askWitness(2)))
        self.watch.witnessAnswered(replacedAsOf: 20)
        #expect(!self.watch.missesReplacement)
        #expect(Array(self.tick().prefix(2)) == [.askWitness(2), .askWitness(3)])
        // A witness can be behind the others.
        for offset: Offset in [.unknown, 20, .unknown, 30] { self.watch.witnessAnswered(replacedAsOf: offset) }
        self.watch.flushed(directory: 0, now: self.now)
        #expect(self.watch.missesReplacement)
        self.watch.appliedOffset = 20
        #expect(!self.watch.missesReplacement)
    }

    @Test("A report survives its encoding, and none is accepted that lacks an untagged field")
    mutating func encoding() throws {
        self.tick()
        self.watch.peers.answered(.heard, by: 2, epoch: 7)
        self.tick(9)
        let bytes = self.report.payload
        #expect(try LivenessReport(payload: bytes) == self.report)
        #expect(self.report.beat == 10)
        // The tagged fields begin with this byte. A report of 0.3.0 ends before them.
        for count in 0..<(try #require(bytes.array.lastIndex(of: 0xff))) {
            #expect(throws: DecodeError.self) { try LivenessReport(payload: bytes[0..<count]) }
        }
    }
}
