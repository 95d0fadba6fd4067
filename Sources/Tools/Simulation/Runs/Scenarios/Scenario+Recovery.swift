package import Core
import Messages
package import Metadata

// The steps of an unclean recovery.
extension Scenario {
    /// The committed reports of a partition, the newest first.
    package func lossReports(of partition: TopicPartition) -> [LossReport] {
        self.context.watch.memory.metadata.lossReports.all.filter { $0.name == partition }
    }

    /// Waits until the committed ISR has exactly these brokers, in ascending order. Without any, there is no leader.
    package func wait(forISR isr: [NodeID], of partition: TopicPartition) throws(Violation) {
        let memory = self.context.watch.memory
        try self.wait(until: "the ISR of \(partition) is \(isr)") {
            memory.metadata.partition(partition).map { $0.hasLeader ? $0.isr.sorted() : [] } == isr
        }
    }

    /// Asks for an unclean election as Kafka's tool does, and waits until it is committed.
    package func electUncleanly(_ partition: TopicPartition) throws(Violation) {
        var wanted = ElectLeadersRequest.TopicPartitions()
        wanted.topic = partition.topic
        wanted.partitions = [partition.partition]
        var election = ElectLeadersRequest()
        election.electionType = 1
        election.topicPartitions = [wanted]
        try self.askController(election) { $0.replicaElectionResults.first?.partitionResult.first?.errorCode }
    }
}
