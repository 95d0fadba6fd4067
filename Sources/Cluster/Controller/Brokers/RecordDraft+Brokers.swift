import Core
import Messages
import Metadata

extension RecordDraft {
    /// Fences a broker: first removes it from all ISRs and as leader, then changes its registration.
    mutating func fence(_ broker: NodeID, policy: PartitionPolicy) {
        guard let registration = self.image.brokers[broker] else { return }
        let partitions = self.image.partitions { $0.isr.contains(broker) }
        self.updateLeadersAndISRs(of: partitions, leaving: broker, policy: policy)
        var record = BrokerRegistrationChangeRecord(of: registration)
        record.fenced = 1
        self.append(.brokerRegistrationChange(record))
    }

    /// Unfences a broker and elects it for partitions without a leader.
    mutating func unfence(_ broker: NodeID, policy: PartitionPolicy) {
        guard let registration = self.image.brokers[broker] else { return }
        var record = BrokerRegistrationChangeRecord(of: registration)
        record.fenced = -1
        self.append(.brokerRegistrationChange(record))
        let partitions = self.image.partitions { !$0.hasLeader }
        self.updateLeadersAndISRs(of: partitions, joining: broker, policy: policy)
    }

    /// Begins the controlled shutdown of a broker: moves its leaders away.
    mutating func beginControlledShutdown(of broker: NodeID, policy: PartitionPolicy) {
        guard let registration = self.image.brokers[broker] else { return }
        if !registration.isInControlledShutdown {
            var record = BrokerRegistrationChangeRecord(of: registration)
            record.inControlledShutdown = 1
            self.append(.brokerRegistrationChange(record))
        }
        let partitions = self.image.partitions { $0.isr.contains(broker) }
        self.updateLeadersAndISRs(of: partitions, leaving: broker, policy: policy)
    }

    /// Removes the previous process of a broker from partitions before a new one is registered.
    ///
    /// Without a clean shutdown, unflushed records may be lost, so the broker also leaves the ELR (KIP-966).
    mutating func endIncarnation(of broker: NodeID, isCleanShutdown: Bool, policy: PartitionPolicy) {
        let inISR = self.image.partitions { $0.isr.contains(broker) }
        guard self.image.isELREnabled, !isCleanShutdown else {
            self.updateLeadersAndISRs(of: inISR, leaving: broker, policy: policy)
            return
        }
        let inELR = self.image.partitions { $0.eligibleLeaders.contains(broker) }
        self.updateLeadersAndISRs(of: inISR, crashed: broker, policy: policy)
        self.updateLeadersAndISRs(of: inELR, crashed: broker, policy: policy)
    }

    /// Records failed log directories of a broker. Their replicas leave all ISRs and no longer lead.
    mutating func takeOffline(directories: [KafkaUUID], of broker: NodeID, policy: PartitionPolicy) {
        guard let registration = self.image.brokers[broker] else { return }
        let failed = registration.logDirectories.filter(Set(directories).contains)
        guard !failed.isEmpty else { return }
        let affected = self.image.partitions { partition in
            guard partition.isr.contains(broker), let directory = partition.directory(of: broker) else { return false }
            return failed.contains(directory)
        }
        self.updateLeadersAndISRs(of: affected, leaving: broker, policy: policy)
        var record = BrokerRegistrationChangeRecord(of: registration)
        record.logDirs = registration.logDirectories.filter { !failed.contains($0) }
        // A broker without online directories exits by itself. An empty list would mean "no change".
        if !record.logDirs.isEmpty { self.append(.brokerRegistrationChange(record)) }
    }

    /// Records the cordoned log directories of a broker (KIP-1066).
    mutating func cordon(directories: [KafkaUUID]?, of broker: NodeID) {
        guard let directories, let registration = self.image.brokers[broker] else { return }
        let cordoned = Array(directories.sorted().prefix(BrokerRegistration.logDirectoriesMax))
        guard cordoned != registration.cordonedLogDirectories else { return }
        var record = BrokerRegistrationChangeRecord(of: registration)
        record.cordonedLogDirs = cordoned
        self.append(.brokerRegistrationChange(record))
    }
}

extension BrokerRegistrationChangeRecord {
    /// A record that changes nothing yet.
    fileprivate init(of registration: BrokerRegistration) {
        self.init()
        self.brokerId = registration.id
        self.brokerEpoch = registration.epoch
    }
}
