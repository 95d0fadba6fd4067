import Core
import Testing
import Wire

@testable import Replication

struct FormerOwnersTests {
    private let id = TopicIDPartition(topicID: .zero, partition: 3)

    private func claim(of broker: NodeID, epoch: LeaderEpoch, isFinal: Bool = true) -> FormerOwners.Claim {
        .init(broker: broker, log: CacheClaim(epoch: epoch, endOffset: 100, isFinal: isFinal), store: .zero)
    }

    private func report(_ claim: FormerOwners.Claim?, isInformed: Bool = false) -> FormerOwners.Report {
        var report = FormerOwners.Report()
        report.isInformed = isInformed
        report.claims[self.id] = claim
        return report
    }

    private func manifest(epoch: LeaderEpoch) -> Manifest {
        var manifest = Manifest(partition: self.id)
        manifest.id = ObjectID(epoch: epoch, number: 0)
        return manifest
    }

    private func log(endOffset: Offset) -> LocalLog {
        LocalLog(
            segments: [.init(offsets: 0..<endOffset, byteCount: 0)], logStartOffset: 0, committedEnd: endOffset,
            epochs: [])
    }

    private func examined(brokers: Set<NodeID>, isOlder: Bool = false) -> FormerOwners {
        var owners = FormerOwners(localID: 1, own: [], brokers: brokers)
        owners.storeExamined(isOlder: isOlder, guarded: [self.id], brokers: brokers)
        return owners
    }

    @Test("With an older store, the wait ends only with all brokers and a claim, or when the records are given up")
    func olderStore() {
        var owners = self.examined(brokers: [1, 2], isOlder: true)
        owners.waitEnded()
        #expect(!owners.isInformed && !owners.mayStamp)
        var answered = owners
        answered.received(self.report(self.claim(of: 2, epoch: 4)), from: 2)
        #expect(answered.isInformed && !answered.mayStamp)
        answered.settle(self.id, by: self.manifest(epoch: 5))
        #expect(answered.mayStamp)
        owners.storeExamined(isOlder: true, guarded: [self.id], brokers: [1])
        #expect(owners.doubted == [self.id])
        owners.storeExamined(isOlder: true, guarded: [], brokers: [1])
        #expect(owners.isInformed)
    }

    @Test("A store that becomes older under a broker is not stamped, and others wait for that broker's restart")
    func rollback() {
        var running = self.examined(brokers: [1])
        for _ in 0..<2 { running.storeExamined(isOlder: true, guarded: [], brokers: [1]) }
        #expect(running.isRolledBack && !running.mayStamp)
        var started = self.examined(brokers: [1, 2], isOlder: true)
        started.received(running.report, from: 2)
        started.waitEnded()
        #expect(!started.isInformed)
        running.storeExamined(isOlder: false, guarded: [], brokers: [1])
        #expect(!running.isStoreOlder && running.mayStamp)
    }

    @Test("An informed peer speaks for absent brokers only if it knows that the store is older")
    func ignorantPeer() {
        var owners = FormerOwners(localID: 1, own: [], brokers: [1, 2, 3])
        var report = self.report(nil, isInformed: true)
        owners.received(report, from: 2)
        owners.storeExamined(isOlder: true, guarded: [self.id], brokers: [1, 2, 3])
        #expect(!owners.isInformed)
        var answered = owners
        answered.received(self.report(nil), from: 3)
        report.storeAge = .older
        owners.received(report, from: 2)
        #expect(answered.isInformed && owners.isInformed)
    }

    @Test("A broker without a stamp believes that of another")
    func witness() {
        var owners = self.examined(brokers: [1, 2, 3])
        owners.received(self.examined(brokers: [1, 2, 3], isOlder: true).report, from: 2)
        owners.waitEnded()
        #expect(!owners.isInformed)
        owners.received(self.report(nil), from: 2)
        #expect(owners.isInformed)
    }

    @Test("Brokers without stamps wait longer for a registered one that has a stamp, but not for ever")
    func unstamped() {
        var owners = FormerOwners(localID: 1, own: [], brokers: [1, 2, 3, 4])
        owners.storeExamined(isOlder: false, guarded: [self.id], brokers: [1, 2, 3, 4], stamped: [2, 3, 4])
        let wiped = owners.report
        owners.received(wiped, from: 2)
        owners.waitEnded()
        #expect(owners.awaitedForStamps == [3, 4])
        #expect(!owners.isInformed && !owners.mayStamp)
        var alone = owners
        alone.waitEnded()
        #expect(!alone.isInformed)
        alone.waitEnded()
        #expect(alone.isInformed && alone.mayStamp)
        var answered = owners
        answered.received(self.report(nil), from: 3)
        owners.storeExamined(isOlder: false, guarded: [self.id], brokers: [1, 2], stamped: [2])
        #expect(answered.isInformed && owners.isInformed)
    }

    @Test("A broker is informed by all others, or by one that is informed")
    func informed() {
        #expect(self.examined(brokers: [1]).isInformed)
        var owners = self.examined(brokers: [1, 2, 3])
        var other = owners
        owners.received(self.report(nil), from: 2)
        #expect(!owners.isInformed && owners.awaited == [3])
        owners.received(self.report(nil), from: 3)
        other.received(self.report(nil, isInformed: true), from: 2)
        #expect(owners.isInformed && other.isInformed)
    }

    @Test("Of two logs from one epoch the longer one is reported, and a log without an epoch never")
    func strongest() {
        let whole = self.claim(of: 1, epoch: 4)
        var copy = whole
        copy.log.endOffset = 10
        let reported = [[copy, whole], [whole, copy], [self.claim(of: 1, epoch: .unknown)]].map { claims in
            FormerOwners(localID: 1, own: claims.map { (self.id, $0) }, brokers: [1]).report.claims[self.id]
        }
        #expect(reported == [whole, whole, nil])
    }

    @Test("A partition goes back to the broker with the latest log, if that may have more than the store")
    func givingBack() {
        var owners = FormerOwners(localID: 1, own: [(self.id, self.claim(of: 1, epoch: 4))], brokers: [1, 2, 3])
        owners.received(self.report(self.claim(of: 2, epoch: 3)), from: 2)
        #expect(owners.broker(toGet: self.id, after: nil, log: self.log(endOffset: 0)) == nil)
        var crashed = owners
        owners.received(self.report(self.claim(of: 3, epoch: 5)), from: 3)
        crashed.received(self.report(self.claim(of: 3, epoch: 5, isFinal: false)), from: 3)
        let logs = [nil, self.log(endOffset: 99), self.log(endOffset: 100)]
        func brokers(of owners: FormerOwners, epoch: LeaderEpoch) -> [NodeID?] {
            logs.map { owners.broker(toGet: self.id, after: self.manifest(epoch: epoch), log: $0) }
        }
        #expect(brokers(of: owners, epoch: 5) == [nil, 3, nil])
        #expect(brokers(of: crashed, epoch: 5) == [3, 3, 3])
        #expect(brokers(of: crashed, epoch: 6) == [nil, nil, nil])
        for _ in 0..<FormerOwners.returnsMax {
            #expect(brokers(of: owners, epoch: 5) == [nil, 3, nil])
            owners.gaveBack(self.id)
        }
        #expect(brokers(of: owners, epoch: 5) == [nil, nil, nil])
        owners.settle(self.id, by: self.manifest(epoch: 5))
        #expect(owners.claim(of: self.id, after: nil)?.broker == 3)
        owners.settle(self.id, by: self.manifest(epoch: 6))
        crashed.settle(self.id, by: nil)
        #expect(owners.report.claims.isEmpty && crashed.report.claims.isEmpty)
    }

    @Test("A report survives its encoding, and a part of one is refused")
    func encoding() throws {
        let report = self.report(self.claim(of: 2, epoch: 7), isInformed: true)
        let payload = report.payload
        #expect(try FormerOwners.Report(payload: payload) == report)
        // Release 0.3.0 does not send the last byte.
        #expect(try FormerOwners.Report(payload: payload[0..<payload.count - 1]) == report)
        for count in 0..<payload.count - 1 {
            #expect(throws: DecodeError.self) { try FormerOwners.Report(payload: payload[0..<count]) }
        }
    }
}
