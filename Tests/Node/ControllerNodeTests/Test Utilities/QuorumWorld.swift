import Core
import Log
import Messages
import Raft
import SimulatedStorage
import System
import Testing

@testable import ControllerNode

/// Drivers with simulated disks and a simulated network.
final class QuorumWorld {
    private(set) var now = Instant(nanoseconds: 0)
    var random: SeededRandom
    private(set) var nodes: [QuorumNode] = []
    let configuration: QuorumConfiguration
    let fileSystems: [FileSystemPort]
    /// Pairs (from, to) whose messages are lost.
    var cuts: Set<[NodeID]> = []
    private var events: [(at: Instant, sequence: Int, action: () throws -> Void)] = []
    private var sequence = 0
    private var nextName = 0
    /// Appended to every name to make records large.
    var suffix = ""
    /// How long each job on the files takes.
    var jobDuration = Interval.zero

    struct Violation: Error, CustomStringConvertible {
        var description: String
    }

    init(
        voters: Int = 3, observers: Int = 0, seed: UInt64 = 1, fileSystems: [FileSystemPort]? = nil,
        _ configure: (inout QuorumConfiguration) -> Void = { _ in }
    ) {
        self.random = SeededRandom(seed: seed)
        let ids = (1...voters).map { NodeID(Int32($0)) }
        let members = ids.map { Voter(key: ReplicaKey(id: $0), endpoints: [Self.endpoint(of: $0)]) }
        var configuration = QuorumConfiguration(
            raft: RaftConfiguration(local: ReplicaKey(id: 1), voters: VoterSet(members: members)), clusterID: "cluster")
        configure(&configuration)
        self.configuration = configuration
        self.fileSystems = fileSystems ?? (1...(voters + observers)).map { _ in SimulatedFileSystem() }
        self.nodes = (1...(voters + observers)).map {
            QuorumNode(id: NodeID(Int32($0)), fileSystem: self.fileSystems[$0 - 1], world: self)
        }
    }

    static func endpoint(of id: NodeID) -> QuorumEndpoint {
        QuorumEndpoint(listenerName: "CONTROLLER", host: "node-\(id)", port: 9093)
    }

    subscript(id: NodeID) -> QuorumNode { self.nodes[Int(id.rawValue) - 1] }

    /// A leader whose election is on its disk.
    var leader: QuorumNode? {
        self.nodes.last { node in
            guard let driver = node.driver else { return false }
            return driver.state.isLeader && driver.state.election == driver.durableElection
        }
    }

    func schedule(after delay: Interval, _ action: @escaping () throws -> Void) {
        self.schedule(at: self.now + delay, action)
    }

    func schedule(at instant: Instant, _ action: @escaping () throws -> Void) {
        self.sequence += 1
        let entry = (max(instant, self.now), self.sequence, action)
        let index = self.events.firstIndex { (entry.0, entry.1) < ($0.at, $0.sequence) } ?? self.events.count
        self.events.insert(entry, at: index)
    }

    /// Runs for `duration`, or until `isDone` returns true. Returns whether it did.
    @discardableResult
    func run(for duration: Interval, until isDone: () -> Bool = { false }) throws -> Bool {
        let deadline = self.now + duration
        while let first = self.events.first, first.at <= deadline {
            self.events.removeFirst()
            self.now = first.at
            try first.action()
            if isDone() { return true }
        }
        self.now = deadline
        return isDone()
    }

    func latency() -> Interval { .microseconds(Int64.random(in: 200...2000, using: &self.random)) }

    func isCut(_ from: NodeID, _ to: NodeID) -> Bool { self.cuts.contains([from, to]) }

    // MARK: Events

    func startAll() throws {
        for node in self.nodes { try node.start() }
    }

    /// Appends records with new names on the leader, if there is one.
    func append(_ count: Int = 1, isAtomic: Bool = true) {
        let records = (0..<count).map { _ in
            self.nextName += 1
            return QuorumNode.record("topic-\(self.nextName)\(self.suffix)")
        }
        do {
            _ = try self.leader?.driver?.append(records, isAtomic: isAtomic)
        } catch {
            Issue.record("these records can be written: \(error)")
        }
    }

    /// Whether all running nodes have applied the whole log of the leader.
    var hasConverged: Bool {
        guard let leader = self.leader, let end = leader.driver?.endOffset else { return false }
        return self.nodes.allSatisfy { $0.driver == nil || $0.appliedEnd == end && $0.names == leader.names }
    }

    /// Whether the names on each node are a prefix of those on any other with more names.
    func checkPrefixes() throws {
        let longest = self.nodes.map(\.names).max { $0.count < $1.count } ?? []
        for node in self.nodes where node.names[...] != longest.prefix(node.names.count) {
            throw Violation(description: "node \(node.id) applied \(node.names), another \(longest)")
        }
    }
}
