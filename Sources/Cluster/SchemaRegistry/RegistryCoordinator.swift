package import ApusCore
package import ClusterMetadata
import LossReports
package import StateMachine

/// The registry on the leader of `__apus_schemas`.
///
/// A response waits until its records and all earlier ones are committed, and each is flushed before that. So an id that a
/// client has seen survives a power loss of all brokers. If records may be lost all the same, new ids leap over theirs.
package struct RegistryCoordinator: CoordinatorMachine {
    /// The response to a call is ready.
    package struct Effect: CoordinatorEffect, Equatable {
        private let call: CallID

        package init(_ call: CallID) { self.call = call }

        package var answer: (call: CallID, answer: NoResponse)? { (self.call, NoResponse()) }
    }

    /// With uncommitted records.
    package private(set) var registry = Registry()
    /// The leader epoch of the last unclean election of the log.
    private var lossEpoch = LeaderEpoch.unknown
    private var isRestored = false
    /// Of the last record. Each leader writes one.
    private var lastEpoch: LeaderEpoch = 0

    /// Ten times the versions that a registry can hold.
    private static let leap: Int64 = 1_000_000
    private static let leapsMax: Int64 = 200
    private static let startOf2026 = Timestamp(1_767_225_600_000)

    package init() {}

    /// Called before `activated`.
    package mutating func metadataChanged(_ image: MetadataImage) {
        guard let topic = image.topic(named: InternalTopic.schemas) else { return }
        let id = TopicIDPartition(topicID: topic.id, partition: 0)
        self.lossEpoch = max(self.lossEpoch, LossReportStore.lastElections(in: image)[id] ?? .unknown)
        self.isRestored = image.firstRestoredProducerID != nil
    }

    package mutating func activated(_ context: MachineContext) -> CommandResult<RegistryRecord, [Effect]> {
        let leap = self.leap(context)
        return CommandResult(records: leap.isEmpty ? self.registry.confirmation : leap, response: [])
    }

    /// The record that moves new ids beyond those that the log may have lost; none if it has lost nothing since the last one.
    ///
    /// What is lost may include earlier leaps from the same state. So there is one leap for each leader epoch that the log does not
    /// know. After a restore the epochs begin anew, and only the time tells two restores apart.
    private func leap(_ context: MachineContext) -> [RegistryRecord] {
        // A log without a leap of its own does not know its first epoch either.
        let known = self.registry.floor?.epoch ?? .unknown == .unknown ? LeaderEpoch.unknown : self.lastEpoch
        let missed = Int64(context.leaderEpoch.rawValue) - Int64(known.rawValue)
        let leaps = Self.leap * min(max(missed, 1), Self.leapsMax)
        // It grows by 100 a minute.
        let clock = min(max(0, context.time - Self.startOf2026) / 600, 1_000_000_000)
        let epoch = max(context.leaderEpoch, self.lossEpoch)
        guard let floor = self.registry.floor else {
            let isNew = context.leaderEpoch <= 0 && !self.isRestored
            return [.floor(isNew ? 1 : Int32(clamping: clock + leaps), epoch: epoch)]
        }
        let isBackup = floor.epoch == .unknown
        guard isBackup || floor.epoch < self.lossEpoch else { return [] }
        let highest = Int64(self.registry.nextIDs.values.reduce(floor.id, max))
        return [.floor(Int32(clamping: highest + leaps + (isBackup ? clock % Self.leap : 0)), epoch: epoch)]
    }

    /// Decides a change. Its records are one batch.
    package func run<Value>(
        _ context: MachineContext, _ decide: (Registry) throws(RegistryError) -> Registry.Change<Value>
    ) -> CommandResult<RegistryRecord, Result<Value, RegistryError>> {
        // The records of the activation may have been refused.
        let leap = self.leap(context)
        do {
            var registry = self.registry
            for record in leap { registry.apply(record, at: registry.endOffset) }
            let change = try decide(registry)
            // Reads go on while the log takes no records.
            guard !change.records.isEmpty else {
                return .answer(.success(leap.isEmpty ? change.value : try decide(self.registry).value))
            }
            return CommandResult(records: leap + change.records, response: .success(change.value))
        } catch {
            return .answer(.failure(error))
        }
    }

    package mutating func apply(_ record: RegistryRecord, at offset: Offset, epoch: LeaderEpoch) {
        self.registry.apply(record, at: offset)
        self.lastEpoch = epoch
    }

    package var nextDeadline: Instant { .distantFuture }

    package mutating func tick(_ context: MachineContext) -> CommandResult<RegistryRecord, [Effect]> { .immediate([]) }
}

extension Registry {
    /// A record that changes nothing. Its commit proves that no other broker has become the leader.
    package var confirmation: [RegistryRecord] { self.floor.map { [.floor($0.id, epoch: $0.epoch)] } ?? [] }
}
