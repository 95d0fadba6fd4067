import Core
import Replicas
import Simulation
import Wire

extension Scenario {
    func folder(_ kind: ObjectKeys.Kind, of partition: TopicPartition) -> String {
        ObjectKeys.folder(kind, of: self.id(of: partition))
    }

    func waitForLocalDeletion(of partition: TopicPartition, on node: NodeID, beyond start: Offset = 0)
        throws
    {
        try self.wait(until: "broker \(node) has deleted a segment") {
            self.replica(of: partition, on: node)?.localStartOffset ?? 0 > start
        }
    }
}
