package import ApusCore
package import ClusterMetadata
package import StateMachine

/// The registry on the leader of `__apus_schemas`.
///
/// A response waits until its records and all earlier ones are committed, and each is flushed before that. So an id that a
/// client has seen survives a power loss of all brokers. If records may be lost all the same, new ids leap over theirs.
///
/// An unclean election can also bring back records that were never committed. So an id, chosen or imported, is
/// reserved in one commit, and gets its schema in the next. No later leader then gives it to another schema.
///
/// The records of a mirror have ids that its source hands out unseen. So from the creation of a mirror on, new ids stay more than a
/// million above all imported ones. They begin at this registry's lane within a million, because the source leaps by whole millions.
package struct RegistryCoordinator: CoordinatorMachine {
    /// The response to a call is ready.
    package struct Effect: CoordinatorEffect, Equatable {
        private let call: CallID

        package init(_ call: CallID) { self.call = call }

        package var answer: (call: CallID, answer: NoResponse)? { (self.call, NoResponse()) }
    }

    package typealias Outcome<Value> = CommandResult<RegistryRecord, Result<Value, RegistryError>>
    /// A version, and the registry before its registration.
    package typealias Registered = (version: SubjectVersion, before: Registry)

    /// With uncommitted records.
    package private(set) var registry = Registry()
    /// The leader epoch of the last unclean election of the log.
    private var lossEpoch = LeaderEpoch.unknown
    private var isRestored = false
    /// Of the last record. Each leader writes one.
    private var lastEpoch: LeaderEpoch = 0
    /// The offset after the last record of a next id.
    private var usedEndOffset: Offset?
    private var storedMark: RegistryMark?
    /// The stored mark, if the log ended before it at the activation.
    private var missedMark: RegistryMark?
    private var isLossReported = false
    /// Nil unless the cluster has had a mirror.
    private var lane: Int64?
    private var retryAt = Instant(nanoseconds: 0)
    /// The ids that this leader has reserved and not used. Calls for the same schema share one. Forgetting one leaves a gap.
    private var reservations: [Registry.Fingerprint: (id: Int32, sharedUntil: Instant)] = [:]

    /// Ten times the versions that a registry can hold.
    private static let leap: Int64 = 1_000_000
    private static let leapsMax: Int64 = 200
    private static let reservationsMax = 10_000
    /// A much later call must not get an old id, because an import may have declared it as used without writing a record.
    private static let sharingTime = Interval.seconds(5)
    /// Far from the ids of a registry without mirrors.
    private static let lanes: Range<Int64> = 200_000..<900_000
    private static let startOf2026 = Timestamp(1_767_225_600_000)

    package init() {}

    /// Called before `activated`.
    package mutating func metadataChanged(_ image: MetadataImage) {
        guard let topic = image.topic(named: InternalTopic.schemas) else { return }
        let id = TopicIDPartition(topicID: topic.id, partition: 0)
        self.lossEpoch = max(self.lossEpoch, image.lossReports.lastElection(of: id))
        self.isRestored = image.firstRestoredProducerID != nil
        self.storedMark = image.registryMark
        let hasMirrored = image.configuration(of: LossReportStore.resource)[RegistryMark.mirroredKey] != nil
        guard self.lane != nil || hasMirrored || image.hasMirrorLinks else { return }
        // An unclean election changes the lane, because the lost records may have used it in any million.
        var random = SeededRandom(seed: topic.id.uuid.low ^ UInt64(truncatingIfNeeded: self.lossEpoch.rawValue))
        self.lane = Self.lanes.lowerBound + Int64(random.next() % UInt64(Self.lanes.count))
    }

    package mutating func activated(_ context: MachineContext) -> CommandResult<RegistryRecord, [Effect]> {
        if self.storedMark?.isBeyond(self.registry.mark) == true { self.missedMark = self.storedMark }
        let leap = self.leap(context)
        return CommandResult(records: leap.isEmpty ? self.registry.confirmation : leap, response: [])
    }

    /// Returns once the mark that shows that the log has lost changes.
    package mutating func takeLoss() -> RegistryMark? {
        exchange(&self.isLossReported, with: true) ? nil : self.missedMark
    }

    /// The mark for the metadata once `records` are committed; nil unless one of them sets a next id.
    package func mark(after records: [RegistryRecord], _ context: MachineContext) -> RegistryMark? {
        guard records.contains(where: { $0.contextOfNextID != nil }) else { return nil }
        var mark = self.registry.applying(records).mark
        // Compaction may remove the others, but keeps a record of the next id from here on.
        mark.endOffset = context.appendOffset + 1
        return mark
    }

    /// The mark for the metadata once all records are committed; nil if the metadata has it.
    package var unstoredMark: RegistryMark? {
        guard let end = self.usedEndOffset else { return nil }
        var mark = self.registry.mark
        mark.endOffset = end
        guard let stored = self.storedMark else { return mark }
        return mark.isBeyond(stored) ? mark : nil
    }

    /// Whether the leader of a registry has made the leap for the mirrors in `image`. True for a registry that has not started.
    package static func hasLeapt(_ registry: Registry, for image: MetadataImage) -> Bool {
        var machine = RegistryCoordinator()
        machine.metadataChanged(image)
        return registry.floor == nil || machine.isInLane(registry)
    }

    /// The records that must come before a new id.
    private func leap(_ context: MachineContext) -> [RegistryRecord] {
        let leap = self.leapOverLoss(context)
        let registry = self.registry.applying(leap)
        return self.isInLane(registry) ? leap : self.leapToLane(registry)
    }

    private func isInLane(_ registry: Registry) -> Bool {
        self.lane.map { Int64(registry.floorID) % Self.leap == $0 || registry.floorID == .max } ?? true
    }

    private func leapToLane(_ registry: Registry) -> [RegistryRecord] {
        guard let lane = self.lane, let floor = registry.floor else { return [] }
        let million = Int64(registry.mark.highestID) / Self.leap + 2
        return [.floor(Int32(clamping: million * Self.leap + lane), epoch: floor.epoch)]
    }

    /// The leap after a change that imports ids near ours, or beyond them.
    private func leap(after records: [RegistryRecord], _ before: Registry) -> [RegistryRecord] {
        let comesNear =
            self.lane != nil
            && records.contains { record in
                switch record {
                case .schema(let key, _?, _): Int64(key.id) > Int64(before.floorID) - Self.leap
                case .nextID(let context, let id, _): id > before.nextID(in: context).addingClamped(1)
                case .schema, .version, .settings, .floor: false
                }
            }
        return comesNear ? self.leapToLane(before.applying(records)) : []
    }

    /// The record that moves new ids beyond those that the log may have lost; none if it has lost nothing since the last one.
    ///
    /// What is lost may include earlier leaps from the same state. So there is one leap for each leader epoch that the log does not
    /// know. Each restore from a store raises the epochs further. If the store is an older copy, only the time tells two restores apart.
    private func leapOverLoss(_ context: MachineContext) -> [RegistryRecord] {
        // A log without a leap of its own does not know its first epoch either.
        let known = self.registry.floor?.epoch ?? .unknown == .unknown ? LeaderEpoch.unknown : self.lastEpoch
        let missed = Int64(context.leaderEpoch.rawValue) - Int64(known.rawValue)
        let restores = max(missed / Int64(MetadataLeap.epochs), 0)
        // Each restore adds two more leaps, because the clock can take back one.
        let leaps = Self.leap * (min(max(missed, 1), Self.leapsMax) + 2 * restores)
        // It grows by 100 a minute.
        let clock = min(max(0, context.time - Self.startOf2026) / 600, 1_000_000_000)
        let epoch = max(context.leaderEpoch, self.lossEpoch)
        let lostID = Int64(self.missedMark?.highestID ?? 0)
        guard let floor = self.registry.floor else {
            let isNew = context.leaderEpoch <= 0 && !self.isRestored && lostID == 0
            return [.floor(isNew ? 1 : Int32(clamping: max(clock, lostID) + leaps), epoch: epoch)]
        }
        let isBackup = floor.epoch == .unknown
        guard isBackup || floor.epoch < self.lossEpoch || floor.id <= lostID else { return [] }
        let highest = max(Int64(self.registry.mark.highestID), lostID)
        return [.floor(Int32(clamping: highest + leaps + (isBackup ? clock % Self.leap : 0)), epoch: epoch)]
    }

    /// The first step of a registration. The response is its `reservedID`.
    package mutating func reserveID(for registration: Registration, _ context: MachineContext) -> Outcome<Int32?> {
        var registration = registration
        let known = self.reservations[registration.fingerprint]
        registration.reservedID = known.flatMap { context.now < $0.sharedUntil ? $0.id : nil }
        let result = self.run(context, mayImport: registration.id != nil) { registry throws(RegistryError) in
            try registry.reserveID(for: registration)
        }
        if case .success(let id?) = result.response, id != registration.reservedID {
            if self.reservations.count >= Self.reservationsMax { self.reservations = [:] }
            self.reservations[registration.fingerprint] = (id, context.now + Self.sharingTime)
        }
        return result
    }

    /// The second step. The response is nil if both steps must be repeated, with new checks.
    package mutating func register(_ registration: Registration, _ context: MachineContext) -> Outcome<Registered?> {
        var registration = registration
        if registration.reservedID != self.reservations[registration.fingerprint]?.id { registration.reservedID = nil }
        return self.run(context, mayImport: registration.id != nil) { registry throws(RegistryError) in
            let (records, version) = try registry.register(registration)
            return (records, version.map { ($0, registry) })
        }
    }

    /// Decides a change. Its records are one batch.
    ///
    /// - Parameter mayImport: ids in its records come from another registry. They end the reservations of their contexts,
    ///   and can cause a leap.
    package mutating func run<Value>(
        _ context: MachineContext, mayImport: Bool = true,
        _ decide: (Registry) throws(RegistryError) -> Registry.Change<Value>
    ) -> Outcome<Value> {
        // The records of the activation may have been refused.
        let leap = self.leap(context)
        do {
            let registry = self.registry.applying(leap)
            precondition(registry.floorID >= self.registry.floorID, "a leap must not lower the floor of ids")
            let change = try decide(registry)
            // Reads go on while the log takes no records.
            guard !change.records.isEmpty else {
                // The leap is not written, so answer without it, unless that answer needs records.
                let unleapt = leap.isEmpty ? change : try decide(self.registry)
                return .answer(.success(unleapt.records.isEmpty ? unleapt.value : change.value))
            }
            let imported = Set(mayImport ? change.records.compactMap(\.contextOfNextID) : [])
            if !imported.isEmpty { self.reservations = self.reservations.filter { !imported.contains($0.key.context) } }
            return CommandResult(
                records: leap + change.records + (mayImport ? self.leap(after: change.records, registry) : []),
                response: .success(change.value))
        } catch {
            return .answer(.failure(error))
        }
    }

    package mutating func apply(_ record: RegistryRecord, at offset: Offset, epoch: LeaderEpoch) {
        self.registry.apply(record, at: offset)
        self.lastEpoch = epoch
        if case .nextID = record { self.usedEndOffset = offset + 1 }
        if case .schema(let key, let schema?, _) = record {
            self.reservations[Registry.Fingerprint(context: key.context, hash: schema.fingerprint)] = nil
        }
    }

    /// A refused reservation must not be used, so all are forgotten.
    package mutating func refused(_ records: [RegistryRecord], _ error: ErrorCode, _ context: MachineContext)
        -> [Effect]
    {
        self.reservations = [:]
        return []
    }

    /// The leap for a mirror does not wait for a change, because the mirror may be deleted before one.
    package var nextDeadline: Instant { self.isInLane(self.registry) ? .distantFuture : self.retryAt }

    package mutating func tick(_ context: MachineContext) -> CommandResult<RegistryRecord, [Effect]> {
        self.retryAt = context.now + .seconds(1)
        return CommandResult(records: self.leap(context), response: [])
    }
}

extension RegistryRecord {
    fileprivate var contextOfNextID: ExactText? { if case .nextID(let context, _, _) = self { context } else { nil } }
}

extension Registry {
    fileprivate var mark: RegistryMark {
        RegistryMark(
            floorID: self.floorID, endOffset: self.endOffset, highestID: self.nextIDs.values.reduce(self.floorID, max))
    }

    fileprivate func applying(_ records: [RegistryRecord]) -> Registry {
        records.reduce(into: self) { $0.apply($1, at: $0.endOffset) }
    }

    /// A record that changes nothing. Its commit proves that no other broker has become the leader.
    package var confirmation: [RegistryRecord] { self.floor.map { [.floor($0.id, epoch: $0.epoch)] } ?? [] }
}
