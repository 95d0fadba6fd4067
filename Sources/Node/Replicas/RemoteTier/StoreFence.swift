import Configuration
import Core
import Messages
import Metadata
import Networking
import Replication
import System
import Wire

/// Drives the `Fence` of a broker, and lets no announcement or look pass in a store that is not the cluster's,
/// or that breaks its contract.
final class StoreFence: @unchecked Sendable {
    // Unchecked: only the loop of the `RemoteTier` accesses it.
    private let objects: RetryingStore
    private let controller: ControllerChannel
    private let problems: TierProblems
    private let trials: ContractTrials
    private let log: Logger
    private let clusterID: String
    private let scope: CancellationScope
    private let seeds: SeedSource
    /// What the replicas have applied.
    private(set) var image = MetadataImage()
    private var fence = Fence()
    private var waiters: [Fence.Waiter: (scope: CancellationScope, completion: @Sendable () -> Void)] = [:]
    private var nextWaiter: Fence.Waiter = 0
    private var recorded: KafkaUUID?
    private var accepted: KafkaUUID?
    private var isVerified = false
    /// What waits for the check of the identity; nil if none is running.
    private var verifying: [@Sendable () -> Void]?
    private var awaitedAtLastTick: Offset?

    /// A store has an identity for each broker that has found it empty. More than these are not read.
    private static let identitiesMax = 256
    /// A refusal is reported after this many checks, because the metadata of this broker may lag.
    private static let silentCheckCount = 3

    init(
        objects: RetryingStore, controller: ControllerChannel, problems: TierProblems, log: Logger, clusterID: String,
        trials: ContractTrials, seeds: SeedSource, scope: CancellationScope
    ) {
        self.objects = objects
        self.controller = controller
        self.problems = problems
        self.trials = trials
        self.log = log
        self.clusterID = clusterID
        self.seeds = seeds
        self.scope = scope
    }

    /// - Parameter identity: `apus.cloud.identity`
    func applied(_ image: MetadataImage, identity: KafkaUUID?) {
        let isFirst = self.image.lastOffset < 0
        self.image = image
        if isFirst || identity != self.recorded {
            (self.recorded, self.isVerified) = (identity, false)
            self.verify {}
        }
        self.trials.applied(image, store: self.accepted)
        self.perform(self.fence.metadataApplied(image.lastOffset))
    }

    func announce(for scope: CancellationScope, completion: @escaping @Sendable () -> Void) {
        self.trials.whenKept { self.perform(self.fence.announce(self.waiter(scope, completion))) }
    }

    func look(for scope: CancellationScope, completion: @escaping @Sendable () -> Void) {
        self.perform(self.fence.look(self.waiter(scope, completion)))
    }

    /// Reports a notice that the metadata has not reached since the last call, as after a restore of the cluster.
    func checkProgress() {
        let awaited = self.fence.awaitedOffset
        defer { self.awaitedAtLastTick = awaited }
        guard let offset = self.awaitedAtLastTick, offset > self.image.lastOffset else {
            return self.problems.report(nil, of: .notices)
        }
        self.problems.report(
            "the store \(self.objects.name) has a notice that is ahead of the metadata of this broker, so no write is "
                + "confirmed; the broker is cut off from the controllers, the cluster was restored elsewhere, or "
                + "the controllers were started from an older copy of their disks",
            of: .notices)
    }

    func abandon() { (self.waiters, self.verifying) = ([:], nil) }

    private func waiter(_ scope: CancellationScope, _ completion: @escaping @Sendable () -> Void) -> Fence.Waiter {
        self.nextWaiter += 1
        self.waiters[self.nextWaiter] = (scope, completion)
        return self.nextWaiter
    }

    private func perform(_ effects: [Fence.Effect]) {
        for effect in effects {
            switch effect {
            case .putNotice(let offset):
                self.verify {
                    self.objects.put(ObjectKeys.notice(offset), [], lane: .writeAhead, for: self.scope) {
                        self.perform(self.fence.noticeWritten(offset))
                    }
                }
            case .listNotices(let listing):
                if self.isVerified { self.list(listing) } else { self.verify { self.list(listing) } }
            case .complete(let waiters):
                for waiter in waiters.compactMap({ self.waiters.removeValue(forKey: $0) })
                where self.objects.isWanted(waiter.scope) {
                    waiter.completion()
                }
            }
        }
    }

    private func list(_ listing: Fence.Listing) {
        let after = listing.first.flatMap { $0 > 0 ? ObjectKeys.notice($0 - 1) : nil }
        self.objects.list(prefix: ObjectKeys.notices, after: after, lane: .writeAhead, for: self.scope) { entries in
            guard !self.trials.isBroken else { return self.trials.whenKept { self.list(listing) } }
            var newest: Offset?
            for case .notice(let offset) in entries.compactMap({ ObjectKeys.parse($0.key) }) { newest = offset }
            if let effects = self.fence.noticesListed(listing, newest: newest) { return self.perform(effects) }
            // If it is the right store after all, its notices were deleted by hand.
            self.isVerified = false
            self.verify {
                let key = ObjectKeys.notice(listing.first ?? 0)
                self.objects.put(key, [], lane: .writeAhead, for: self.scope) { self.list(listing) }
            }
        }
    }

    // MARK: - Identity

    /// Calls `completion` when a check has found the identity of the cluster in the store.
    func verify(_ completion: @escaping @Sendable () -> Void) {
        let isRunning = self.verifying != nil
        self.verifying = (self.verifying ?? []) + [completion]
        if !isRunning { self.check(number: 0) }
    }

    private func check(number: Int) {
        precondition(self.verifying != nil, "the checks end when one has accepted the store")
        guard let id = self.recorded, id == self.accepted else { return self.readIdentities(number: number) }
        let key = ObjectKeys.identity(id)
        self.objects.get(key, lane: .writeAhead, for: self.scope) { bytes in
            if bytes != nil, id == self.recorded { self.accept() } else { self.readIdentities(number: number) }
        }
    }

    private func readIdentities(number: Int) {
        self.objects.list(prefix: ObjectKeys.identities, lane: .writeAhead, for: self.scope) { entries in
            let keys = Array(entries.map(\.key).filter { ObjectKeys.parse($0) != nil }.prefix(Self.identitiesMax))
            self.objects.get(keys, lane: .writeAhead, for: self.scope) { objects in
                self.objects.list(prefix: ObjectKeys.notices, lane: .writeAhead, for: self.scope) { notices in
                    self.follow(self.verdict(Array(zip(keys, objects)), isUsed: !notices.isEmpty), number: number)
                }
            }
        }
    }

    private func verdict(_ objects: [(key: String, bytes: ByteSlice?)], isUsed: Bool) -> IdentityVerdict {
        var found: [StoreIdentity] = []
        do throws(DamagedObject) {
            for case (let key, let bytes?) in objects { found.append(try StoreIdentity(bytes, key: key)) }
        } catch {
            return .refuse("cannot be identified: \(error)")
        }
        return IdentityVerdict(
            found: found, isUsed: isUsed, recorded: self.recorded, accepted: self.accepted, clusterID: self.clusterID)
    }

    private func follow(_ verdict: IdentityVerdict, number: Int) {
        switch verdict {
        case .accept:
            return self.accept()
        case .create:
            var random = SeededRandom(seed: self.seeds.next())
            let identity = StoreIdentity(id: .random(using: &random), clusterID: self.clusterID)
            return self.objects.put(identity.key, identity.encoded(), lane: .writeAhead, for: self.scope) {
                self.check(number: number)
            }
        case .propose(let id):
            self.propose(id)
        case .refuse(let reason):
            self.isVerified = false
            guard self.recorded != nil || number >= Self.silentCheckCount else { break }
            self.problems.report("the store \(self.objects.name) \(reason)", of: .identity)
        }
        self.objects.after(ObjectStore.retryDelay(attempt: number), for: self.scope) { self.check(number: number + 1) }
    }

    private func accept() {
        if self.accepted != self.recorded {
            self.log.info("using the object store", ["store": LogValue(self.objects.name)])
        }
        (self.accepted, self.isVerified) = (self.recorded, true)
        self.problems.report(nil, of: .identity)
        for completion in self.verifying.take() ?? [] { completion() }
        self.trials.applied(self.image, store: self.accepted)
    }

    /// The next check sees the result in the metadata, or proposes again.
    private func propose(_ id: KafkaUUID) {
        var config = IncrementalAlterConfigsRequest.AlterableConfig()
        config.name = TieringConfiguration.identityKey
        config.value = id.description
        var resource = IncrementalAlterConfigsRequest.AlterConfigsResource()
        resource.resourceType = ConfigResource.Kind.broker.rawValue
        resource.configs = [config]
        var request = IncrementalAlterConfigsRequest()
        request.resources = [resource]
        let timeout = Interval.seconds(1)
        self.controller.perform(timeout: timeout) { [request, problems] channel, _ in
            channel.send(request, timeout: timeout) { result in
                guard case .success(let response) = result,
                    response.responses.first?.errorCode == .clusterAuthorizationFailed
                else { return }
                problems.report(
                    "the controller does not let this broker set \(TieringConfiguration.identityKey); add its principal "
                        + "to super.users there, or set that cluster config to \(id)", of: .identity)
            }
        } expired: {
        }
    }
}
