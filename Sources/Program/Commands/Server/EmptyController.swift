import Assembly
import Client
import Configuration
import Core
import Log
import System

/// Decides how `apus server --from-environment` formats a controller that has no metadata log. The variables are the
/// same at the first start of a cluster and after the loss of a volume, so it asks the other controllers.
struct EmptyController {
    let configuration: BrokerConfiguration
    let image: ImageEnvironment
    let terminal: Terminal

    /// How long a controller waits for the others to elect a leader before it exits.
    private static let patience = Interval.seconds(10)
    private static let pauseSeconds = 0.2

    private var id: NodeID { self.configuration.nodeID }

    /// The choice to format with, in place of the one that the variables ask for.
    ///
    /// - Throws: if formatting could lose committed metadata.
    func choice(for wanted: QuorumChoice) throws -> QuorumChoice {
        switch wanted {
        case .none:
            return .none
        case .standalone:
            if let witness = try self.ask(until: { _ in true }).witness { return self.join(at: witness) }
            try self.checkMayStartCluster()
            return wanted
        case .voters:
            let found = try self.findLeader(mayBeNew: true)
            if let witness = found.witness { return self.isLateFounder(found) ? wanted : self.join(at: witness) }
            try self.checkMayStartCluster()
            return wanted
        case .fixed:
            try self.checkStaticVoter()
            return .fixed
        }
    }

    /// Whether the others have formed the quorum, and this controller has never been part of it.
    private func isLateFounder(_ found: RunningQuorum) -> Bool {
        guard found.registered.isEmpty else { return !found.registered.contains(self.id) }
        // The others deny DescribeCluster, or their metadata.version has no registrations of controllers.
        guard !self.image.clusterExists else { return false }
        self.terminal.complain(
            "warning: the other controllers do not tell whether controller \(self.id) has run before, so it counts as "
                + "new; set \(ImageEnvironment.clusterExistsVariable) to true once all controllers have started")
        return true
    }

    private func checkMayStartCluster() throws(CommandFailure) {
        guard self.image.clusterExists else { return }
        throw CommandFailure(
            "controller \(self.id) has no metadata log, and no other controller of cluster \(self.image.clusterID) has "
                + "one and answers; start them, or mount the volume of this one. It starts no new cluster, because "
                + "\(ImageEnvironment.clusterExistsVariable) is true")
    }

    private func join(at witness: HostPort) -> QuorumChoice {
        self.terminal.complain(
            "Cluster \(self.image.clusterID) is running at \(witness), so this controller joins it and starts no new one. "
                + "Set \(ImageEnvironment.initialControllersVariable) to none.")
        return .none
    }

    /// A static voter is known by its node id alone. If the volumes of most voters are only not mounted, formatting
    /// them could begin a new cluster.
    private func checkStaticVoter() throws {
        let isReplaced = self.image.replacedController == "\(self.id)"
        let found = try self.findLeader(mayBeNew: !isReplaced)
        guard found.witness != nil else { return try self.checkMayStartCluster() }
        let variable = ImageEnvironment.replacedControllerVariable
        guard isReplaced || self.isLateFounder(found) else {
            let history = found.registered.isEmpty ? "may have been" : "has been"
            throw CommandFailure(
                "controller \(self.id) \(history) a voter of cluster \(self.image.clusterID), but has no metadata log in "
                    + "\(self.configuration.metadataLog.directory). Mount its volume. If that is lost, start it once with "
                    + "\(variable)=\(self.id), and keep the other voters running until it is ready")
        }
    }

    /// Waits for a leader among the other controllers, unless the cluster may be new and none has seen an election.
    private func findLeader(mayBeNew: Bool) throws -> RunningQuorum {
        let found = try self.ask { (mayBeNew && $0.witness == nil) || ($0.hasLeader && !$0.registered.isEmpty) }
        guard found.hasLeader || (mayBeNew && found.witness == nil) else {
            throw CommandFailure(
                "controller \(self.id) has no metadata log, and the other voters have no leader to copy it from. Its "
                    + "vote could elect one that lacks committed metadata. Mount its volume, or start the other voters")
        }
        return found
    }

    /// Asks the other controllers until their answer is conclusive or the time is over.
    private func ask(until isConclusive: (RunningQuorum) -> Bool) throws -> RunningQuorum {
        // Threads inherit the signal mask, and that of a slow name lookup may outlive this call.
        try ProcessSignal.takeOver()
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let deadline = MonotonicClock.now() + Self.patience
        while true {
            let answer = OneShot<RunningQuorum>()
            try RunningQuorum.find(
                self.configuration, clusterID: self.image.clusterID, on: runtime.network, loop: runtime.loop,
                completion: answer.give)
            let found = answer.wait()
            if isConclusive(found) || MonotonicClock.now() >= deadline { return found }
            _ = OneShot<Bool>().wait(seconds: Self.pauseSeconds)
        }
    }
}
