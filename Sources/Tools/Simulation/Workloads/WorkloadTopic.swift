package import Client
package import Core
import Metadata

/// A topic and the way in which producers write to it.
package struct WorkloadTopic: Hashable, Sendable {
    /// The settings of its producers.
    package enum Discipline: Hashable, Sendable {
        case idempotent
        case plain(ProducerConfiguration.Acknowledgement)

        package var acknowledgement: ProducerConfiguration.Acknowledgement {
            switch self {
            case .idempotent: .all
            case .plain(let acknowledgement): acknowledgement
            }
        }

        /// Whether acknowledged records must not be lost.
        package var isDurable: Bool { self.acknowledgement == .all }
    }

    package var name: String
    package var partitionCount: Int32
    package var replicationFactor: Int16
    package var settings: [String: String]
    package var discipline: Discipline
    /// Whether it may be deleted while clients use it.
    package var isEphemeral: Bool
    /// Whether its config allows unclean elections.
    package var allowsUncleanElection: Bool { self.settings["unclean.leader.election.enable"] == "true" }
    package var isCloud: Bool { CloudConfigKey.isCloud(self.settings[CloudConfigKey.storage]) }

    package init(
        name: String, partitionCount: Int32, replicationFactor: Int16, settings: [String: String] = [:],
        discipline: Discipline, isEphemeral: Bool = false
    ) {
        self.name = name
        self.partitionCount = partitionCount
        self.replicationFactor = replicationFactor
        self.settings = settings
        self.discipline = discipline
        self.isEphemeral = isEphemeral
    }

    package var partitions: [TopicPartition] {
        (0..<self.partitionCount).map { TopicPartition(topic: self.name, partition: PartitionIndex($0)) }
    }
}
