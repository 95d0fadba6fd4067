package import Core
import Metadata
import Replication
import Synchronization
import System
import Wire

/// Drives the `StoreContract` of a broker, and takes part in the trials of its peers.
package final class ContractTrials: @unchecked Sendable {
    // Unchecked: only the loop of the `RemoteTier` accesses the mutable state, after `call` was set.

    /// Takes nil if there is no answer. Any thread may call it.
    package typealias Reply = @Sendable (ByteSlice?) -> Void

    /// Calls `answer` of another broker.
    package var call: @Sendable (NodeID, ByteSlice, _ timeout: Interval, @escaping Reply) -> Void = { $3(nil) }
    private let objects: RetryingStore
    private let loop: EventLoop
    private let problems: TierProblems
    private let log: Logger
    private let seeds: SeedSource
    private let localID: NodeID
    private let scope = CancellationScope()
    private var contract: StoreContract
    private var state = StoreContract.State.checking
    /// The identity of the store; nil until the broker has accepted it.
    private var store: KafkaUUID?
    private var waiting: [@Sendable () -> Void] = []
    /// Those of the running trials.
    private var tokens: Set<KafkaUUID> = []
    /// Those of the latest trials that have ended, whose puts may take effect late.
    private var endedTokens: [KafkaUUID] = []
    private var sweep = CancellationScope()
    private var hasSwept = false
    /// What the disks have; nil until they were read.
    private var saved: SavedBreaches?
    private var isSaving = false
    private var disks: LogStore?
    private weak var tier: RemoteTier?

    /// How long a step of a peer may take. A store that is silent for as long fails the health check.
    private static let timeout = Interval.seconds(10)
    /// How often a peer looks whether its store fails. It gives its step up then, so that no failover waits for it.
    private static let patience = Interval.seconds(1)
    private static let endedTokensMax = 256

    init(
        objects: RetryingStore, loop: EventLoop, problems: TierProblems, log: Logger, seeds: SeedSource, localID: NodeID
    ) {
        self.objects = objects
        self.loop = loop
        self.problems = problems
        self.log = log
        self.seeds = seeds
        self.localID = localID
        self.contract = StoreContract(localID: localID)
    }

    var isBroken: Bool { if case .broken = self.state { true } else { false } }

    /// Runs `work` now or as soon as the contract counts as kept.
    func whenKept(_ work: @escaping @Sendable () -> Void) {
        if self.state == .kept { work() } else { self.waiting.append(work) }
    }

    /// Reads the breaches of earlier processes, and saves each change from then on. No new leader reads the store before.
    package func start(with disks: LogStore, tier: RemoteTier) {
        self.disks = disks
        self.tier = tier
        tier.offLoop(for: self.scope) {
            disks.readBreaches()
        } then: { saved in
            self.saved = saved
            self.contract.restore(saved)
            self.applied(tier.image, store: self.store)
        }
    }

    /// - Parameter store: the identity that the broker has accepted.
    func applied(_ image: MetadataImage, store: KafkaUUID?) {
        self.store = store
        guard store != nil else { return }
        let brokers = image.brokers.values.filter(\.hasObjectStore)
        self.perform(
            self.contract.brokersChanged(
                registered: Dictionary(uniqueKeysWithValues: brokers.map { ($0.id, $0.epoch) }),
                fenced: Set(brokers.filter(\.isFenced).map(\.id))))
    }

    func tick() { self.perform(self.contract.timerFired()) }

    func abandon() {
        self.waiting = []
        self.call = { $3(nil) }
        self.disks = nil
    }

    /// Performs a step for a peer. From any thread.
    package func answer(_ payload: ByteSlice, reply: @escaping Reply) {
        guard case .success(let step) = Result(catching: { try TrialStep(payload: payload) }) else { return reply(nil) }
        self.loop.execute {
            let scope = CancellationScope()
            let finish: Reply = { payload in
                scope.cancel()
                reply(payload)
            }
            self.objects.after(Self.timeout, for: scope) { finish(nil) }
            self.whenStoreFails(for: scope) { finish(nil) }
            self.perform(step, for: scope) { finish($0?.payload) }
        }
    }

    private func whenStoreFails(for scope: CancellationScope, _ action: @escaping @Sendable () -> Void) {
        self.objects.after(Self.patience, for: scope) {
            if self.objects.isFailing { action() } else { self.whenStoreFails(for: scope, action) }
        }
    }

    // MARK: - Trials

    private func perform(_ trials: [StoreContract.Trial]) {
        for trial in trials { self.run(trial) }
        guard self.saved != nil else { return }
        self.save()
        let untested = self.contract.untestedPeers
        self.tier?.services.untestedPeers.withLock { $0 = untested }
        self.state = self.contract.state
        if case .broken(let breach) = self.state {
            return self.problems.report(
                "the store \(self.objects.name) is not consistent: \(breach). A failover could lose records, so this "
                    + "broker confirms no write to it. Give all brokers the same store, without a gateway, cache or "
                    + "replica that serves stale listings or reads. If one of these brokers is gone for good, unregister it",
                of: .contract)
        }
        self.problems.report(nil, of: .contract)
        guard self.state == .kept else { return }
        let waiting = self.waiting
        self.waiting = []
        for work in waiting { work() }
    }

    /// One write at a time, so that the last one has the latest breaches.
    private func save() {
        let breaches = self.contract.saved
        guard breaches != self.saved, !self.isSaving, let tier = self.tier, let disks = self.disks else { return }
        self.isSaving = true
        tier.offLoop(for: self.scope) {
            disks.write(breaches)
        } then: {
            self.saved = breaches
            self.isSaving = false
            self.save()
        }
    }

    private func run(_ trial: StoreContract.Trial) {
        var random = SeededRandom(seed: self.seeds.next())
        let token = KafkaUUID.random(using: &random)
        self.tokens.insert(token)
        let brokers = Set([self.localID, trial.peer]).sorted()
        let beganAt = self.loop.now
        let outcomes = Mutex<[StoreContract.Outcome]>([])
        for (writer, reader) in zip(brokers, brokers.reversed()) {
            self.send(token, from: writer, to: reader) { outcome in
                let all = outcomes.withLock { outcomes -> [StoreContract.Outcome] in
                    outcomes.append(outcome)
                    return outcomes
                }
                guard all.count == brokers.count else { return }
                let flawed = all.filter { $0 != .passed }
                let result: StoreContract.Outcome = flawed.first { $0 != .unanswered } ?? flawed.first ?? .passed
                self.contract.trialEnded(with: trial.peer, result)
                if trial.isAwaited, result == .unanswered { self.noteUnanswered(by: trial.peer, since: beganAt) }
                self.tokens.remove(token)
                self.endedTokens.append(token)
                if self.endedTokens.count > Self.endedTokensMax { self.endedTokens.removeFirst() }
                self.perform([])
                if all.contains(where: { $0 != .unanswered }) { self.deleteObjects() }
            }
        }
    }

    private func noteUnanswered(by peer: NodeID, since beganAt: Instant) {
        // A peer that has stopped, or is of a release without trials, refuses at once.
        let isSlow = self.loop.now >= beganAt + Self.patience
        self.log.log(
            isSlow ? .warn : .info,
            "a broker has not answered its first trial of the object store, so it may not see the writes of this one",
            ["broker": LogValue(peer)])
    }

    /// The reader also looks before the put, so that a cache has the answer that must not be repeated.
    private func send(
        _ token: KafkaUUID, from writer: NodeID, to reader: NodeID,
        completion: @escaping @Sendable (StoreContract.Outcome) -> Void
    ) {
        let read = TrialStep(store: self.store ?? .zero, initiator: self.localID, writer: writer, token: token)
        self.ask(reader, for: read) { finding in
            guard finding != nil else { return completion(.unanswered) }
            var put = read
            put.isPut = true
            self.ask(writer, for: put) { finding in
                guard finding != nil else { return completion(.unanswered) }
                self.ask(reader, for: read) { finding in
                    guard let finding else { return completion(.unanswered) }
                    completion(ContractBreach(finding, writer: writer, reader: reader).map { .failed($0) } ?? .passed)
                }
            }
        }
    }

    private func ask(
        _ broker: NodeID, for step: TrialStep,
        completion: @escaping @Sendable (TrialStep.Finding?) -> Void
    ) {
        guard broker != self.localID else { return self.perform(step, for: self.scope, completion: completion) }
        self.call(broker, step.payload, Self.timeout) { payload in
            self.loop.execute {
                guard self.objects.isWanted(self.scope) else { return }
                switch Result(catching: { try payload.map { try TrialStep.Finding(payload: $0) } }) {
                case .success(let finding): completion(finding)
                case .failure: completion(nil)
                }
            }
        }
    }

    /// Completes with nil in a store that is not the initiator's. The check of the identity reports that.
    private func perform(
        _ step: TrialStep, for scope: CancellationScope, completion: @escaping @Sendable (TrialStep.Finding?) -> Void
    ) {
        let identity = ObjectKeys.identity(step.store)
        if step.isPut {
            return self.objects.get(identity, lane: .writeAhead, for: scope) { bytes in
                guard bytes != nil else { return completion(nil) }
                self.objects.put(step.key, [step.content], lane: .writeAhead, for: scope) { completion(.whole) }
            }
        }
        self.objects.list(prefix: step.folder, lane: .writeAhead, for: scope) { entries in
            self.objects.get([step.key, identity], lane: .writeAhead, for: scope) { objects in
                guard objects[1] != nil else { return completion(nil) }
                completion(step.finding(listedSize: entries.first { $0.key == step.key }?.size, bytes: objects[0]))
            }
        }
    }

    /// Only the first sweep deletes what other processes have left: later, it could be the running trial of a successor.
    private func deleteObjects() {
        let scope = CancellationScope()
        self.sweep.cancel()
        self.sweep = scope
        self.objects.list(prefix: TrialStep.folder(of: self.localID), for: scope) { entries in
            let ended = entries.map(\.key).filter { key in
                guard let token = TrialStep.token(of: key) else { return false }
                return self.hasSwept ? self.endedTokens.contains(token) : !self.tokens.contains(token)
            }
            self.objects.delete(ended, for: scope) { self.hasSwept = true }
        }
    }
}
