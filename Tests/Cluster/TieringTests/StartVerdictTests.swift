import ApusCore
import KafkaPrimitives
import StoredObjects
import Testing
import Tiering

private func epochs(_ starts: [Int32: Int64]) -> [Manifest.EpochStart] {
    starts.sorted { $0.key < $1.key }.map { .init(epoch: LeaderEpoch($0.key), startOffset: Offset($0.value)) }
}

private func log(_ offsets: Range<Offset>, _ starts: [Int32: Int64]) -> LocalLog {
    LocalLog(
        segments: [.init(offsets: offsets, byteCount: 100)], logStartOffset: 0, committedEnd: offsets.upperBound,
        epochs: epochs(starts))
}

struct StartVerdictTests {
    /// The store has the offsets below 100, those from 10 on of epoch 2, in a manifest of epoch 3.
    private var manifest: Manifest {
        var manifest = Manifest(partition: TopicIDPartition(topicID: .zero, partition: 0))
        manifest.id = ObjectID(epoch: 3, number: 1)
        manifest.endOffset = 100
        manifest.epochs = epochs([0: 0, 2: 10])
        manifest.segments = [RemoteSegment(id: ObjectID(epoch: 2, number: 0), baseOffset: 0, endOffset: 100)]
        return manifest
    }

    private func verdict(
        _ log: LocalLog, epoch: LeaderEpoch = 5, isOnlyReplica: Bool = false, isUnclean: Bool = false,
        wasLocal: Bool = false
    ) -> String {
        let leadership = StartVerdict.Leadership(
            epoch: epoch, isOnlyReplica: isOnlyReplica, allowsUncleanElection: isUnclean)
        return switch StartVerdict(log: log, manifest: self.manifest, wasLocal: wasLocal, leadership: leadership) {
        case .resume(let end): "resume \(end)"
        case .uploadAgain: "upload again"
        case .replaceLog: "replace"
        case .diverged: "diverged"
        case .storeLacks(let offsets): "lacks \(offsets.lowerBound) to \(offsets.upperBound)"
        case .laterLeader: "later leader"
        }
    }

    @Test("A log is replaced only if it is a prefix of the store's, or has a tail that a later leader has truncated")
    func contradictions() {
        let logs = [
            log(0..<120, [0: 0, 2: 10]), log(0..<50, [0: 0, 2: 10]), log(0..<150, [0: 0]), log(0..<40, [0: 0, 4: 10]),
            log(0..<140, [0: 0, 4: 10]), log(0..<10, [0: 0, 4: 10]), log(110..<120, [2: 10]),
        ]
        #expect(
            logs.map { self.verdict($0) } == [
                "resume 0", "replace", "replace", "diverged", "diverged", "replace", "lacks 100 to 110",
            ])
        #expect(self.verdict(logs[3], isUnclean: true) == "replace")
        #expect(self.verdict(logs[0], epoch: 2) == "later leader")
    }

    @Test("The store is emptied only for a log that continues it; an unclean election excuses a loss, but no gap")
    func purges() {
        let logs = [log(0..<120, [0: 0, 2: 10]), log(0..<50, [0: 0, 2: 10]), log(110..<120, [2: 10])]
        let verdicts = [false, true].map { isUnclean in
            var policy = TierPolicy()
            policy.allowsUncleanElection = isUnclean
            return logs.map { PurgeVerdict(log: $0, manifest: self.manifest, policy: policy) }
        }
        let short = PurgeVerdict.keep(cause: "the log ends at offset 50, but the store at 100")
        let expected: [[PurgeVerdict]] = [
            [.purge, short, .storeLacks(100..<110)], [.purge, .purge, .storeLacks(100..<110)],
        ]
        #expect(verdicts == expected)
    }

    @Test("Records that were taken without a look at the store diverge, also if their leader epoch is used twice")
    func unverifiedRecords() {
        var logs = [
            log(0..<40, [0: 0, 2: 10]), log(0..<140, [0: 0, 2: 10]), log(0..<40, [0: 0, 1: 10]), log(0..<10, [0: 0]),
        ]
        for index in logs.indices { logs[index].unverifiedOffset = 10 }
        #expect(logs.map { self.verdict($0, isOnlyReplica: true) } == ["diverged", "diverged", "diverged", "replace"])
        // Another replica may have uploaded them.
        #expect(logs.map { self.verdict($0) } == ["replace", "resume 0", "diverged", "replace"])
    }

    @Test("What the store has had, or has in an outdated version, is uploaded before the first manifest")
    func uploadsFirst() {
        var whole = log(0..<200, [0: 0, 2: 10])
        whole.storedEnd = 150
        #expect(self.verdict(whole) == "resume 150")
        whole.compactedEnd = 120
        #expect([self.verdict(whole), self.verdict(whole, wasLocal: true)] == ["resume 150", "upload again"])
    }

    @Test("An epoch that may have begun anywhere in a copied gap does not contradict the store")
    func copiedGaps() {
        var copy = log(0..<200, [0: 0, 2: 10, 4: 40])
        copy.copiedGapsEnd = 99
        #expect(self.verdict(copy, wasLocal: true) == "diverged")
        copy.copiedGapsEnd = 120
        #expect(self.verdict(copy, wasLocal: true) == "upload again")
        #expect(PurgeVerdict(log: copy, manifest: self.manifest, policy: TierPolicy()) == .purge)
    }
}

struct LossTests {
    @Test("Switching off keeps the store for a log that does not continue it")
    func switchedOff() {
        var manifest = Manifest(partition: TopicIDPartition(topicID: .zero, partition: 0))
        manifest.endOffset = 100
        manifest.epochs = epochs([0: 0, 2: 10])
        manifest.segments = [RemoteSegment(id: ObjectID(epoch: 2, number: 0), baseOffset: 0, endOffset: 100)]
        var policy = TierPolicy()
        let logs = [log(0..<120, [0: 0, 2: 10]), log(0..<40, [0: 0, 4: 10]), log(0..<0, [:]), log(0..<120, [4: 0])]
        func kept() -> [Bool] { logs.map { $0.loss(from: manifest, policy: policy) != nil } }
        #expect(kept() == [false, true, true, true])
        policy.allowsUncleanElection = true
        #expect(!kept().contains(true))
    }
}

struct CacheClaimTests {
    private let claim = CacheClaim(epoch: 2, endOffset: 100, isFinal: true)

    @Test("A store lacks the claimed records if it ends before them, or has given their offsets to a later leader")
    func missing() {
        let found = [
            self.claim.missing(from: epochs([2: 0]), endOffset: 100),
            self.claim.missing(from: epochs([2: 0, 3: 100]), endOffset: 200),
            self.claim.missing(from: epochs([2: 0]), endOffset: 10),
            self.claim.missing(from: epochs([2: 0, 3: 10]), endOffset: 200), self.claim.missing(from: [], endOffset: 0),
        ]
        #expect(found == [nil, nil, 10..<100, 10..<100, 0..<100])
        #expect(CacheClaim(epoch: .unknown, endOffset: 100, isFinal: true).missing(from: [], endOffset: 0) == nil)
    }

    @Test("A takeover appends the claimed records, and all others only after a crash of the last owner")
    func replay() {
        let crashed = CacheClaim(epoch: 2, endOffset: 100, isFinal: false)
        let found = [
            self.claim.replayEnd(after: log(0..<10, [2: 0]), latestEpoch: 3),
            self.claim.replayEnd(after: log(0..<100, [2: 0]), latestEpoch: 2),
            self.claim.replayEnd(after: log(0..<20, [2: 0, 3: 10]), latestEpoch: 3),
            crashed.replayEnd(after: log(0..<100, [2: 0]), latestEpoch: 2),
            crashed.replayEnd(after: log(0..<100, [2: 0]), latestEpoch: 3),
        ]
        #expect(found == [100, nil, nil, Offset(.max), nil])
    }
}
