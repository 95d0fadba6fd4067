import Coordination
import Core
import Messages
import Metadata

/// A group whose members restart with other protocols and change their subscriptions. None may get a fatal error, and in
/// the end each subscribed partition has one owner.
///
/// A member that is cut off keeps its partitions after the group has given them away, so two owners are a fault only in
/// the end. `OwnershipTests` runs the same members without such faults, and checks after each response.
final class ChangingGroupWorkload: Workload {
    let name = "changing-groups"
    private let group: ConsumingGroup
    private let members: [ChangingMember]

    init(_ context: WorkloadContext) {
        let topics = context.topics.filter { !$0.isEphemeral }.map(\.name)
        let group = ConsumingGroup("changing", topics: topics, context: context)
        self.group = group
        self.members = (0..<3).map {
            ChangingMember(context.makeClient("changer"), of: group, random: context.random("changer", $0))
        }
    }

    func begin() {
        for member in self.members { member.start() }
    }

    func windDown() {
        for member in self.members { member.isWinding = true }
    }

    var isQuiet: Bool { self.flaw == nil || self.group.isOutOfService || self.group.hasLostState }

    var blindSpots: Set<Invariant> { self.group.hasLostState ? [.keptMembers] : [] }

    var unfinished: String { "in the group \(self.group.id), \(self.flaw ?? "all is well")" }

    private var flaw: String? {
        let consumers = self.members.map(\.consumer)
        return consumers.sharedPartition ?? consumers.unownedPartition(in: self.group.context.watch.memory.metadata)
    }
}

/// Drives a `ChangingConsumer` over the simulated network.
private final class ChangingMember: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private(set) var consumer: ChangingConsumer
    var isWinding = false
    private let link: CoordinatorLink
    private let group: ConsumingGroup
    private var random: SeededRandom

    private static let sessionMs = Int64(GroupWorkload.consumerSessionMs)
    /// A delayed join can take the instance id, and a lost leave keeps it. The coordinator cannot tell either from a
    /// second process with that id, which these errors must end.
    private static let errorsOfFaults: [ErrorCode] = [.fencedInstanceID, .unreleasedInstanceID]

    init(_ client: SimulatedClient, of group: ConsumingGroup, random: SeededRandom) {
        self.link = CoordinatorLink(client, of: group)
        self.group = group
        self.random = random
        self.consumer = ChangingConsumer(
            self.link.name, of: group.id, isStatic: Bool.random(using: &self.random),
            sessionTimeout: .milliseconds(Self.sessionMs))
        self.consumer.subscribe(among: group.topics, using: &self.random)
    }

    private var image: MetadataImage { self.group.context.watch.memory.metadata }

    func start() { self.link.start { self.find() } }

    private func find() { self.link.find { self.work() } }

    private func work() {
        self.link.later(.milliseconds(Int64.random(in: 1...Self.sessionMs / 5, using: &self.random))) {
            switch Int.random(in: (self.isWinding ? 6 : 0)..<100, using: &self.random) {
            case 0..<4: return self.restart()
            case 4..<6: self.consumer.subscribe(among: self.group.topics, using: &self.random)
            default: break
            }
            self.send(self.consumer.nextRequest(self.image)) { self.receive($0) }
        }
    }

    private func receive(_ answer: GroupAnswer?) {
        switch self.consumer.receive(answer, self.image) {
        case .proceed: self.work()
        case .findCoordinator: self.find()
        case .fail(let error):
            if !Self.errorsOfFaults.contains(error), !self.group.hasLostState {
                let violation = Violation(.keptMembers, "\(self.consumer.name) got the fatal error \(error)")
                self.group.context.watch.report(violation)
            }
            self.restart()
        }
    }

    private func restart() {
        let pause = Interval.milliseconds(Int64.random(in: 1...2 * Self.sessionMs, using: &self.random))
        self.send(self.consumer.restart(using: &self.random)) { _ in
            self.link.later(pause) { self.find() }
        }
    }

    private func send(_ request: GroupRequest?, _ answered: @escaping (GroupAnswer?) -> Void) {
        let timeout = self.consumer.rebalanceTimeout + CoordinatorLink.requestTimeout
        switch request {
        case .join(let message)?: self.link.ask(message, timeout: timeout) { answered($0.map { .join($0) }) }
        case .sync(let message)?: self.link.ask(message, timeout: timeout) { answered($0.map { .sync($0) }) }
        case .heartbeat(let message)?: self.link.ask(message) { answered($0.map { .heartbeat($0) }) }
        case .leave(let message)?: self.link.ask(message) { answered($0.map { .leave($0) }) }
        case .consumerHeartbeat(let message)?:
            self.link.ask(message) { answered($0.map { .consumerHeartbeat($0, patterns: []) }) }
        default: answered(nil)
        }
    }
}
