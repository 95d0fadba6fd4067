import API
import Administration
import Client
import Core
import Metadata
import Networking
import Serving
import Synchronization

/// A consumer of REST Proxy v2. It has positions and a place in its group, and holds no records. Thread-safe.
final class ConsumerInstance: Sendable {
    struct Settings: Sendable {
        var format = EmbeddedFormat.binary
        var reset = ConsumerConfiguration.Reset.latest
        var commitsAutomatically = true
        var readsCommitted = false
        /// Of a poll that names none.
        var wait = Interval.seconds(1)
        /// A poll waits until the keys and values of its records have this size.
        var bytesMin = 1
    }

    enum Source: Sendable {
        case nothing
        case topics([String])
        case pattern(RegularExpression)
        case partitions([TopicPartition])

        func mayBecome(_ next: Source) -> Bool {
            switch (self, next) {
            case (.nothing, _), (_, .nothing), (.topics, .topics), (.pattern, .pattern), (.partitions, .partitions):
                true
            default: false
            }
        }

        /// The topics to subscribe to. A pattern matches only those that the caller may read.
        func subscription(for call: Call) throws(APIError) -> [String] {
            switch self {
            case .nothing, .partitions: return []
            case .topics(let names): return names
            case .pattern(let pattern):
                let names = call.node.image.topicIDs.keys.filter {
                    !InternalTopic.isInternal($0) && pattern.matches($0) && call.allows(.read, on: .topic, $0)
                }
                guard names.count <= ConsumerInstance.topicsMax else { throw ConsumerInstance.tooManyMatches }
                return names.sorted()
            }
        }
    }

    private struct State {
        var source = Source.nothing
        /// What the instance holds of the `SubscriptionBudget`.
        var subscriptionSize = 0
        var member: InstanceMember?
        /// The groups of the caller's token, with which the member acts. It must not keep rights that the caller has lost.
        var callerGroups: [String] = []
        /// Of the member's assignment that `positions` has.
        var assignment = 0
        var positions = InstancePositions()
        var isClosed = false

        mutating func followMember() {
            guard let standing = self.member?.standing, standing.number != self.assignment else { return }
            self.assignment = standing.number
            self.positions.assign(standing.partitions, keepsPositions: false)
        }
    }

    let group: String
    let settings: Settings
    let account: Account
    private let clients: ServiceClients
    private let budget: SubscriptionBudget
    private let state = Mutex(State())

    static let topicsMax = 1000

    init(group: String, _ settings: Settings, account: Account, clients: ServiceClients, budget: SubscriptionBudget) {
        self.group = group
        self.settings = settings
        self.account = account
        self.clients = clients
        self.budget = budget
    }

    /// The subscribed topics.
    var topics: [String] { self.state.withLock { $0.member?.topics ?? [] } }

    var positions: InstancePositions {
        self.state.withLock { state in
            state.followMember()
            return state.positions
        }
    }

    // MARK: - What it reads

    /// - Throws: 409 if the instance reads from another kind of source, and 422 or 429 for too many topics. The
    ///   instance then keeps its source.
    func read(from source: Source, _ call: Call) async throws(APIError) {
        await self.commitIfAlone(call)
        try await self.follow(source, call)
    }

    /// Follows the topics that match the pattern. After a failure of the member, it throws once, and the next call joins again.
    func rejoinIfNeeded(_ call: Call) async throws(APIError) { try await self.follow(nil, call) }

    /// - Parameter newSource: nil to keep the source.
    private func follow(_ newSource: Source?, _ call: Call) async throws(APIError) {
        let (former, failure) = try self.state.withLock { state throws(APIError) -> (InstanceMember?, ClientError?) in
            let source = newSource ?? state.source
            guard state.source.mayBecome(source) else { throw Self.otherSource }
            let topics = state.isClosed ? [] : try source.subscription(for: call)
            let size = SubscriptionBudget.size(of: topics)
            try self.budget.resize(from: state.subscriptionSize, to: size, for: self.account)
            state.subscriptionSize = size
            state.source = source
            return self.updateMember(in: &state, topics: topics, call)
        }
        if let former { await awaitCompletion(ifDropped: ()) { done in former.leave { done(()) } } }
        if let failure { throw failure.apiError }
    }

    /// Replaces the member if the topics or the caller's groups have changed, and removes one that has failed.
    ///
    /// - Returns: the member that must leave, and its failure if the instance still wants the same topics.
    private func updateMember(in state: inout State, topics: [String], _ call: Call) -> (InstanceMember?, ClientError?)
    {
        let failure = state.member?.standing.failure
        let isOutdated =
            topics != state.member?.topics ?? [] || state.callerGroups != call.caller.groups || failure != nil
        state.callerGroups = call.caller.groups
        let former = isOutdated ? state.member.take() : nil
        if isOutdated, !topics.isEmpty, failure == nil {
            state.member = InstanceMember(
                of: self.group, topics: topics, self.clients.makeClient(as: call.caller),
                topicID: { [node = call.node] in node.image.topicIDs[$0] })
        }
        if case .partitions(let partitions) = state.source {
            if partitions != state.positions.partitions { state.positions.assign(partitions, keepsPositions: true) }
        } else if isOutdated || state.member == nil {
            state.assignment = 0
            state.positions.assign([], keepsPositions: false)
        }
        return (former, former?.topics == topics ? failure : nil)
    }

    /// Leaves the group for good.
    func close(completion: @escaping @Sendable () -> Void) {
        let member = self.state.withLock { state in
            state.isClosed = true
            state.source = .nothing
            self.budget.release(exchange(&state.subscriptionSize, with: 0), for: self.account)
            state.positions.assign([], keepsPositions: false)
            return state.member.take()
        }
        if let member { member.leave(completion: completion) } else { completion() }
    }

    // MARK: - Positions

    func seek(_ offsets: [TopicPartition: Offset], in image: MetadataImage) throws(APIError) {
        try self.state.withLock { state throws(APIError) in
            state.followMember()
            try state.positions.seek(offsets, in: image)
        }
    }

    /// See `InstancePositions.advance`. With automatic commits, what a poll returns counts as consumed.
    func advance(_ progress: InstancePositions.Progress) -> Bool {
        self.state.withLock { state in
            state.followMember()
            guard state.positions.advance(progress) else { return false }
            if self.settings.commitsAutomatically, let member = state.member {
                member.consumed(progress.positions, inAssignment: state.assignment)
                state.positions.committed(at: state.positions.revision)
            }
            return true
        }
    }

    /// The automatic commit of an instance that has no member which would commit.
    func commitIfAlone(_ call: Call) async {
        guard self.settings.commitsAutomatically,
            self.state.withLock({ $0.member == nil && $0.positions.hasUncommitted })
        else { return }
        do {
            try await self.commit(nil, call, timeout: .seconds(1))
        } catch {
            // As in Kafka's consumer, a failed automatic commit does not keep records back. The next one makes up for it.
        }
    }

    /// - Parameter given: nil for all that polls have returned.
    func commit(
        _ given: [TopicPartition: Offset]?, metadata: [TopicPartition: String] = [:], _ call: Call,
        timeout: Interval? = nil
    ) async throws(APIError) {
        let admin = Admin(call.admin.cluster, timeout: timeout ?? call.admin.timeout)
        let (offsets, revision, identity) = self.state.withLock { state in
            let identity = state.member?.standing.identity
            state.followMember()
            return (given ?? state.positions.offsetsToCommit(in: call.node.image), state.positions.revision, identity)
        }
        guard let offsets else { throw Self.fenced }
        guard !offsets.isEmpty else { return }
        do {
            try await admin.commitOffsets(offsets, of: self.group, as: identity, metadata: metadata)
        } catch {
            let codes: [ErrorCode] = [.unknownMemberID, .illegalGeneration, .rebalanceInProgress]
            throw codes.contains { error.code == .refused($0) } ? Self.fenced : error.apiError
        }
        if given == nil { self.state.withLock { $0.positions.committed(at: revision) } }
    }

    private static let otherSource = APIError(
        status: 409, code: 40903,
        "An instance has either topics, a pattern or assignments. Delete its subscription first.")
    private static let tooManyMatches = APIError(
        status: 422, "The pattern matches more than \(ConsumerInstance.topicsMax) topics. Narrow it.")
    private static let fenced = APIError(
        status: 409, code: 40903,
        "Nothing is committed, because the group has rebalanced or has other members. Fetch records, and commit again.")
}
