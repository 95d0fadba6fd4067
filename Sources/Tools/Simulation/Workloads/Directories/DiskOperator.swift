import Administration
import Client
import Core
import Messages
import SimulatedStorage
import System

/// An operator who replaces healthy disks as the manual says: cordon, empty, shut down, swap, start, uncordon. The fault
/// model is not told, because the procedure must not cost a record or a vote.
///
/// It also lets one log directory at a time be offline, on another broker than the one whose disk is being replaced.
final class DiskOperator: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    let name = "disk swaps"
    /// The broker whose last log directory cannot be read.
    private(set) var offlineBroker: NodeID?
    private let context: WorkloadContext
    private let requests: RandomRequests
    /// The broker whose disk is being replaced.
    private var busy: SimulatedNode?
    private var isWinding = false

    private static let pollPause = Interval.milliseconds(50)
    private static let cordonKey = "cordoned.log.dirs"

    init(_ context: WorkloadContext, pause: Interval) {
        self.context = context
        self.requests = RandomRequests(context, of: "disks", purpose: "disk swaps", pause: pause)
        context.watch.add(DirectoryCheck(context.cluster))
    }

    func begin() { self.requests.begin { [weak self] in self?.beginSwap($0) } }

    func windDown() {
        self.isWinding = true
        self.requests.windDown()
    }

    var isQuiet: Bool { self.busy == nil }

    var unfinished: String { "the replacement of a disk of node \(self.busy?.id ?? .none) does not end" }

    // MARK: - Offline log directories

    /// Takes a log directory of this broker offline, or repairs the one that is if it is this broker's.
    func failOrRepair(_ broker: NodeID) {
        guard self.offlineBroker != broker else { return self.repair() }
        self.context.world.schedule(after: .zero, .fault, label: "a log directory of node \(broker) may fail") {
            let node = self.context.cluster.node(broker)
            // Only an operator can choose between the two logs that an interrupted move may leave on a failed disk.
            let isMoving = node.disk.files(under: ClusterShape.logDirectory).contains { $0.contains("-future/") }
            guard !self.isWinding, self.offlineBroker == nil, self.busy !== node, !isMoving else { return }
            self.offlineBroker = broker
            self.setOffline(true, node)
        }
    }

    func repair() {
        self.context.world.schedule(after: .zero, .fault, label: "offline log directories are repaired") {
            guard let broker = self.offlineBroker else { return }
            self.offlineBroker = nil
            self.setOffline(false, self.context.cluster.node(broker))
        }
    }

    /// The supervisor starts the node again.
    private func setOffline(_ isOffline: Bool, _ node: SimulatedNode) {
        node.kill()
        node.disk.setUnreadable("\(node.shape.logDirectories.last ?? "")/meta.properties", isOffline)
    }

    // MARK: - Replacing a disk

    private func beginSwap(_ admin: AdminClient) {
        guard self.busy == nil,
            let shape = self.context.cluster.shape.brokers.randomElement(using: &self.requests.random),
            shape.id != self.offlineBroker, let path = shape.logDirectories.randomElement(using: &self.requests.random)
        else { return }
        let node = self.context.cluster.node(shape.id)
        let configs = self.context.cluster.properties(of: node)
        do throws(ClientError) {
            try MetadataLogPlace(of: node.id) { name in configs.first { $0.key == name }?.value }?.checkIsOutside(
                of: path)
        } catch {
            return self.context.world.note(.client, "emptying is refused: \(error)")
        }
        self.busy = node
        admin.change(SettingChange(.set, Self.cordonKey, path), of: .broker(node.id), to: .broker(node.id)) { code in
            if code == .noError { self.empty(path, of: node) } else { self.finish(node) }
        }
    }

    /// Repeats the command until it has nothing to move.
    private func empty(_ path: String, of node: SimulatedNode) {
        self.requests.later(after: Self.pollPause) { admin in
            var request = DescribeLogDirsRequest()
            request.topics = nil
            let deadline = admin.cluster.loop.now + .seconds(1)
            admin.cluster.ask(request, of: .broker(node.id), deadline: deadline) { result in
                do throws(ClientError) {
                    let found = BrokerDirectories(broker: node.id, try result.get())
                    guard try found.directory(path).isCordoned else { return self.empty(path, of: node) }
                    let moves = try DirectoryMovePlan(emptying: path, in: found).moves.map { ($0.name, $0.target) }
                    guard !moves.isEmpty else { return self.swap(path, of: node, starts: node.starts) }
                    admin.cluster.ask(AlterReplicaLogDirsRequest(moves), of: .broker(node.id), deadline: deadline) {
                        _ in
                        self.empty(path, of: node)
                    }
                } catch {
                    self.finish(node)
                }
            }
        }
    }

    /// Gives up if the supervisor has started the node again before the disk could be swapped.
    private func swap(_ path: String, of node: SimulatedNode, starts: Int) {
        self.context.world.schedule(after: Self.pollPause, .fault, label: "node \(node.id) is stopped for \(path)") {
            guard node.starts == starts else { return self.finish(node) }
            guard !node.isRunning else {
                node.shutDown()
                return self.swap(path, of: node, starts: starts)
            }
            node.replaceEmptiedDisk(path)
            self.finish(node)
        }
    }

    /// Removes the cordon, unless the broker stays down.
    private func finish(_ node: SimulatedNode) {
        self.requests.later(after: Self.pollPause) { admin in
            admin.change(SettingChange(.set, Self.cordonKey, ""), of: .broker(node.id), to: .broker(node.id)) { code in
                guard code == .noError || (self.isWinding && !node.isRunning) else { return self.finish(node) }
                self.busy = nil
            }
        }
    }
}
