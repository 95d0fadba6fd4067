import Core

extension GroupCoordinator {
    /// Why a streams group is NotReady, with the remedy; nil for any other group. It names topics of the topology.
    package func obstacle(ofStreamsGroup id: GroupID) -> String? {
        guard let group = self.groups[id]?.group.streams, !group.isEmpty, !group.isReady, let topology = group.topology
        else { return nil }
        guard let obstacle = TopologyLayout(topology, self.environment.topics.image).obstacle else {
            return "The topics are ready now. The next heartbeat of a member assigns the tasks."
        }
        guard obstacle.code == .missingInternalTopics else { return obstacle.detail }
        return obstacle.detail + " The broker creates them; if it cannot, the application's log has the reason."
    }
}
