import Core
import System

/// The cluster of a run with its proxy and its observed state. On the run's thread.
final class RunningCluster {
    let processes: ClusterProcesses
    let proxy: LinkProxy
    let clientFile: String
    let record: RunRecord
    /// When the timeline began.
    var start = MonotonicClock.now()
    private var diskFaults: [Int: [String]] = [:]

    init(_ cluster: ProxiedCluster, record: RunRecord) {
        self.processes = cluster.processes
        self.proxy = cluster.proxy
        self.clientFile = cluster.clientFile
        self.record = record
    }

    /// The nodes that belong to the cluster now.
    var nodes: [Int] { self.members.map(\.id) }

    private var members: [ClusterPlan.Node] {
        self.processes.plan.nodes.filter { !self.processes.absent.contains($0.id) }
    }

    var view: ClusterView? { self.record.change { $0.view } }

    var secondsNow: Double { (MonotonicClock.now() - self.start).seconds }

    func isBroker(_ node: Int) -> Bool { self.processes.plan.nodes[node].isBroker }

    func note(_ text: String) {
        let note = Note(at: self.secondsNow, text: text)
        self.record.change { $0.notes.append(note) }
    }

    func kill(_ node: Int) {
        self.processes.kill(node)
        self.proxy.nodeEnded(node)
    }

    func cutPower(of nodes: [Int]) throws(ChaosError) {
        // No node may notice that another one has gone first.
        for node in nodes { self.processes.pause(node) }
        for node in nodes { self.kill(node) }
        for node in nodes {
            self.note("node \(node) has lost \(try self.processes.dropUnflushed(of: node)) bytes that were not flushed")
        }
    }

    func setDiskFaults(_ lines: [String], of node: Int) throws(ChaosError) {
        guard self.diskFaults[node] ?? [] != lines else { return }
        self.diskFaults[node] = lines
        try self.processes.setDiskFaults(lines, of: node)
    }

    func selectorView(turn: Int) -> NodeSelector.View {
        var view = NodeSelector.View(nodes: self.members, turn: turn)
        guard let seen = self.view else { return view }
        view.controller = seen.controller
        view.groupCoordinator = self.record.change { $0.groupCoordinator }
        for (place, partition) in self.record.partitions.enumerated() {
            let key = PartitionOutline(topic: partition.topic, index: Int(partition.partition.rawValue))
            view.leaders[key] = seen.leaders[place]
            view.replicas[key] = seen.replicas[place]
        }
        return view
    }
}
