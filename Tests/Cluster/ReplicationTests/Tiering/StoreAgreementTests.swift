import Configuration
import Core
import Testing
import Wire

@testable import Replication

private func epochs(_ starts: [Int32: Int64]) -> [Manifest.EpochStart] {
    starts.sorted { $0.key < $1.key }.map { .init(epoch: LeaderEpoch($0.key), startOffset: Offset($0.value)) }
}

private func log(_ offsets: Range<Offset>, _ starts: [Int32: Int64]) -> LocalLog {
    LocalLog(
        segments: [.init(offsets: offsets, byteCount: 100)], logStartOffset: 0, committedEnd: offsets.upperBound,
        epochs: epochs(starts))
}

/// The store has the offsets below 100, those from 10 on of epoch 2, in a manifest of epoch 3.
private func stored(wasLocal: Bool = false) -> Manifest {
    var manifest = Manifest(partition: TopicIDPartition(topicID: .zero, partition: 0))
    manifest.id = ObjectID(epoch: 3, number: 1)
    manifest.endOffset = 100
    manifest.epochs = epochs([0: 0, 2: 10])
    manifest.segments = [RemoteSegment(id: ObjectID(epoch: 2, number: 0), baseOffset: 0, endOffset: 100)]
    manifest.configs = ["remote.storage.enable": "\(!wasLocal)"]
    return manifest
}

struct StoreAgreementTests {
    private func verdict(
        _ log: LocalLog, storage: TopicStorage = .tiered, epoch: LeaderEpoch = 5,
        isUnclean: Bool = false, wasLocal: Bool = false, leads: Bool = true, isRepeated: Bool = true
    ) -> String {
        var policy = TierPolicy()
        policy.allowsUncleanElection = isUnclean
        var agreement = StoreAgreement(storage: storage)
        let verdict = agreement.compare(
            log, with: .success(stored(wasLocal: wasLocal)), in: epoch, policy: leads ? policy : nil,
            isPurging: storage == .local, isRepeated: isRepeated)
        return switch verdict {
        case .resume(let end, let wanted): wanted > end ? "resume \(end), then \(wanted)" : "resume \(end)"
        case .uploadAgain: "upload again"
        case .replaceLog: "replace"
        case .stop(.diverged): "diverged"
        case .stop(.storeLacks(let offsets, _)): "lacks \(offsets.lowerBound) to \(offsets.upperBound)"
        case .stop(.laterLeader): "later leader"
        case .stop(.onlyInStore(let cause)): cause
        case .stop(let other): other.problem
        case .purge: "purge"
        case .wait: "wait"
        case .end: "end"
        }
    }

    /// Elects the leaders in turn, and says how broker 1 is held after the last election.
    private func hold(_ storage: TopicStorage, leaders: [NodeID], isUnclean: Bool = false) -> String {
        var agreement = StoreAgreement(storage: storage)
        let replica = PartitionReplica(
            localID: 1, policy: ReplicaPolicy(minInSyncReplicas: 1), log: LogBounds(startOffset: 0, endOffset: 9),
            highWatermark: 9)
        for (index, leader) in leaders.enumerated() {
            let assignment = PartitionAssignment(
                leader: leader, leaderEpoch: LeaderEpoch(Int32(index + 1)), partitionEpoch: 1, replicas: [1, 2],
                isr: [leader], recoveryState: isUnclean ? .recovering : .recovered)
            _ = agreement.assigned(assignment, brokers: [], to: replica, now: Instant(nanoseconds: 0))
        }
        return agreement.hold == nil ? "free" : "held"
    }

    @Test("A leader is held if the store may have more than its log")
    func holds() {
        #expect(self.hold(.local, leaders: [1], isUnclean: true) == "free")
        #expect(self.hold(.cloud, leaders: [2, 1]) == "held")
        #expect(self.hold(.tiered, leaders: [1]) == "held")
        #expect(self.hold(.tiered, leaders: [1, 2, 1]) == "free")
        #expect(self.hold(.tiered, leaders: [2, 1], isUnclean: true) == "held")
    }

    @Test("A contradiction stops writes and deletions until the log is replaced or tiering is switched; a gap does not")
    func disputes() {
        var agreement = StoreAgreement(storage: .tiered)
        let adopted = [true, false, false].map { agreement.adopt(stored(wasLocal: $0), store: .zero) }
        #expect(adopted == [false, true, false])
        var found: [StoreAgreement.Comparison] = []
        for own in [log(0..<120, [2: 0]), log(110..<120, [2: 10]), log(0..<140, [4: 0]), log(0..<50, [2: 0])] {
            _ = agreement.compare(
                own, with: .success(stored()), in: 5, policy: TierPolicy(), isPurging: false,
                isRepeated: false)
            found.append(agreement.comparison)
        }
        #expect(agreement.manifest == nil)
        var switched = agreement
        agreement.logReplaced()
        switched.storageChanged(to: .local)
        found += [agreement.comparison, switched.comparison]
        let expected: [StoreAgreement.Comparison] = [.open, .open, .disputed(5), .disputed(5), .open, .open]
        #expect(found == expected)
    }

    @Test("A follower drops its log only for records that its leader's manifest or disk has")
    func followers() {
        var agreement = StoreAgreement(storage: .tiered)
        _ = agreement.adopt(stored(), store: .zero)
        #expect(agreement.skipTarget(leaderEpoch: 3) != nil && agreement.skipTarget(leaderEpoch: 4) == nil)
        #expect(agreement.skips(from: 99, to: stored()) && !agreement.skips(from: 100, to: stored()))
        #expect(StoreAgreement.startsAnew(localStart: 9, leader: (start: 0, localStart: 0), storedEnd: 8))
        #expect(!StoreAgreement.startsAnew(localStart: 9, leader: (start: 0, localStart: 0), storedEnd: 9))
        #expect(!StoreAgreement.startsAnew(localStart: 9, leader: (start: 0, localStart: 1), storedEnd: 8))
    }

    @Test("A log retrieves its records, then answers each manifest once, until the store is empty")
    func receipts() {
        let manifest = stored(wasLocal: true)
        var agreement = StoreAgreement(storage: .local)
        agreement.beginRetrieval(isPurged: true)
        let mayBegin = [stored(), manifest].map { agreement.retrieving(from: $0, hasRemoteRecords: true) }
        #expect(mayBegin == [false, true])
        let logs = [log(100..<120, [2: 10]), log(110..<120, [2: 10]), log(0..<120, [2: 10])]
        let steps = logs.compactMap { agreement.nextRetrieval(for: $0, from: manifest) }
        #expect(steps == [.download(logStart: 0), .stop(cause: "the store lacks the offsets 100 to 109"), .complete])
        var found = [agreement.retrieved(manifest)]
        agreement.receiptStored(for: manifest.id)
        found.append(agreement.retrieved(manifest))
        found.append(agreement.retrieved(Manifest(partition: manifest.partition)))
        #expect(found == [.putReceipt(manifest.id), .wait, .end])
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
        #expect(self.verdict(logs[0], epoch: 2, isRepeated: false) == "wait")
        #expect(self.verdict(logs[0], leads: false) == "end")
        #expect(self.verdict(logs[0], storage: .local, leads: false) == "wait")
    }

    @Test("The store is emptied only for a log that continues it; an unclean election excuses a loss, but no gap")
    func purges() {
        let rows: [(log: LocalLog, clean: String, unclean: String)] = [
            (log(0..<120, [0: 0, 2: 10]), "purge", "purge"),
            (log(0..<50, [0: 0, 2: 10]), "the log ends at offset 50, but the store at 100", "purge"),
            (log(0..<40, [0: 0, 4: 10]), "the log ends at offset 40, but the store at 100", "purge"),
            (log(0..<0, [:]), "the log ends at offset 0, but the store at 100", "purge"),
            (log(0..<120, [4: 0]), "offset 99 has leader epoch 4 in the log, but 2 in the store", "purge"),
            (log(110..<120, [2: 10]), "lacks 100 to 110", "lacks 100 to 110"),
        ]
        for row in rows {
            #expect(self.verdict(row.log, storage: .local) == row.clean)
            #expect(self.verdict(row.log, storage: .local, isUnclean: true) == row.unclean)
        }
    }

    @Test("A hold ends before the first manifest only if the store is older than the log")
    func earlyRelease() {
        let verdicts: [StoreAgreement.OnManifest] = [
            .resume(requiredEnd: 101, wantedEnd: 101), .uploadAgain, .stop(.storeLacks(100..<110, storedEnd: 100)),
            .resume(requiredEnd: 100, wantedEnd: 150), .replaceLog(cause: ""), .stop(.diverged(cause: "")), .wait,
        ]
        #expect(verdicts.map { $0.endsHold(after: stored()) } == [true, true, true, false, false, false, false])
    }

    @Test("What the store has had, or has in an outdated version, is uploaded before the first manifest")
    func uploadsFirst() {
        var whole = log(0..<200, [0: 0, 2: 10])
        whole.storedEnd = 150
        #expect(self.verdict(whole) == "resume 150")
        whole.compactedEnd = 120
        #expect([self.verdict(whole), self.verdict(whole, wasLocal: true)] == ["resume 150", "upload again"])
        whole.committedEnd = 40
        #expect(self.verdict(whole) == "resume 40, then 150")
    }

    @Test("An epoch that may have begun anywhere in a copied gap does not contradict the store")
    func copiedGaps() {
        var copy = log(0..<200, [0: 0, 2: 10, 4: 40])
        copy.copiedGapsEnd = 99
        #expect(self.verdict(copy, wasLocal: true) == "diverged")
        copy.copiedGapsEnd = 120
        #expect(self.verdict(copy, wasLocal: true) == "upload again")
        #expect(self.verdict(copy, storage: .local) == "purge")
    }
}

struct StoreUpkeepTests {
    @Test(
        "Only a rollback stops upkeep, and it spares local topics and the first manifest of a leader",
        arguments: [FormerOwners.StoreAge.current, .older, .unexamined, .rolledBack, .unstamped])
    func rollback(age: FormerOwners.StoreAge) {
        let harmless: [StoreUpkeep] = [.retention(isLocal: true), .manifest(isFirst: true)]
        let risky: [StoreUpkeep] = [.retention(isLocal: false), .manifest(isFirst: false), .collection]
        for upkeep in harmless { #expect(age.allows(upkeep)) }
        for upkeep in risky { #expect(age.allows(upkeep) == (age != .rolledBack)) }
    }
}

private struct Closed: ClosedLog, Equatable {
    let claim: CacheClaim
    let path = "/a"
    var store = KafkaUUID.zero

    func isOfOtherStore(than identity: KafkaUUID) -> Bool { self.store != identity }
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

    @Test("A closed log is deleted only if the store provably has it, and expires if its mark has no epoch")
    func review() {
        typealias Verdict = Result<StoreAgreement.Disposition, Disagreement>
        func verdicts(_ newestFirst: CacheClaim..., isUnclean: Bool = false, isOlder: Bool = false) -> [Verdict] {
            let logs: [Closed] = newestFirst.reversed().map { Closed(claim: $0) }
            return StoreAgreement.review(
                logs, by: stored(), store: .zero, allowsUncleanElection: isUnclean, hasSeenOlderStore: isOlder
            ).map { $0.verdict }
        }
        let emptied = CacheClaim(epoch: .unknown, endOffset: 100, isFinal: true)
        let longer = CacheClaim(epoch: 2, endOffset: 120, isFinal: true)
        let cause = "the object store lacks the acknowledged records 100 to 119, as the log in /a shows"
        #expect(verdicts(self.claim, emptied) == [.success(.delete), .success(.expire)])
        #expect(verdicts(longer, emptied) == [.failure(.onlyInCache(cause: cause)), .success(.keep)])
        #expect(verdicts(longer, isUnclean: true) == [.success(.keep)])
        #expect(verdicts(self.claim, isOlder: true) == [.success(.keep)])
        #expect(verdicts(CacheClaim(epoch: 3, endOffset: 100, isFinal: true)).isEmpty)
    }

    @Test("A closed log of another store is replayed only if it is the last log, and the new store has no manifest")
    func replayable() {
        let ours = Closed(claim: self.claim)
        let foreign = Closed(claim: self.claim, store: KafkaUUID(high: 1, low: 2))
        #expect(StoreAgreement.replayable([ours, foreign], after: nil, store: .zero) == [foreign])
        #expect(StoreAgreement.replayable([ours, foreign], after: stored(), store: .zero) == [ours])
        #expect(StoreAgreement.replayable([ours, foreign, ours], after: nil, store: .zero) == [ours, ours])
    }

    @Test("A takeover that gives records up keeps the logs that claim them, and the logs whose mark proves nothing")
    func kept() {
        let emptied = Closed(claim: CacheClaim(epoch: .unknown, endOffset: 0, isFinal: false))
        let longer = Closed(claim: CacheClaim(epoch: 3, endOffset: 120, isFinal: true))
        let logs = [emptied, Closed(claim: self.claim), longer]
        #expect(StoreAgreement.kept(logs, lacking: [longer]) == [longer, emptied])
    }

    @Test("A takeover stops at a lost manifest, unless the store of the last closed log was given up")
    func lostManifest() {
        let id = stored().partition
        let damage = DamagedObject.missingManifest(of: id)
        let found = [StoreMatch.same, .other].map {
            StoreAgreement.takeOver(id, in: 4, found: .failure(damage), claimedStore: $0)
        }
        #expect(found == [.failure(.damagedCloudManifest(damage, of: id)), .success(nil)])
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
