package import Core
package import Metadata

/// The registry on the leader of `__apus_schemas`.
///
/// A response waits until its records and all earlier ones are committed, and each is flushed before that. So an id that a
/// client has seen survives a power loss of all brokers. If records may be lost all the same, new ids leap over theirs.
/// Nothing shows that older copies of all disks were put back, so they also leap at each start of the cluster: see `IDClock`.
///
/// An unclean election can also bring back records that were never committed. So an id, chosen or imported, is
/// reserved in one commit, and gets its schema in the next. No later leader then gives it to another schema.
///
/// The records of a mirror have ids that its source hands out unseen. So from the creation of a mirror on, new ids stay more than a
/// million above all imported ones. Their line is in this registry's lane, so both sites can leap in the same second.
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
    /// Whether the log may be an older copy. It ends when this leader has begun the log or moved its ids.
    private var mayBeCopy = false
    private let hasMetLeader: Bool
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

    /// Of one loss. Each takes 12 days of the clock's ids.
    private static let leapsMax: Int64 = 10
    private static let reservationsMax = 10_000
    /// A much later call must not get an old id, because an import may have declared it as used without writing a record.
    private static let sharingTime = Interval.seconds(5)
    /// Far from the ids of a registry without mirrors.
    private static let lanes: Range<Int64> = 200_000..<900_000

    /// - Parameter hasMetLeader: whether a leader has committed a record since this broker's start, and so has made the
    ///   leap for that start.
    package init(hasMetLeader: Bool = false) { self.hasMetLeader = hasMetLeader }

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
        self.mayBeCopy = !self.hasMetLeader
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
        guard records.contains(where: \.isNextID) else { return nil }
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
    ///
    /// - Parameter needsID: whether that id is reserved now.
    private func leap(_ context: MachineContext, needsID: Bool = false) -> [RegistryRecord] {
        let registry = self.registry
        let clock = IDClock(at: context.time, for: registry)
        let lostID = Int64(self.missedMark?.highestID ?? 0)
        let highest = max(Int64(registry.nextID), lostID)
        let epoch = max(context.leaderEpoch, self.lossEpoch)
        if self.hasLoss(context) {
            // What is lost may include leaps from the same state, by brokers whose clocks are ahead of ours. So there is one
            // leap for each leader epoch that the log does not know. A log without a leap of its own knows none.
            let known = registry.floor?.epoch ?? .unknown == .unknown ? LeaderEpoch.unknown : self.lastEpoch
            let missed = Int64(context.leaderEpoch.rawValue) - Int64(known.rawValue)
            let leaps = IDClock.million * min(max(missed, 1), Self.leapsMax)
            return [clock.leap(to: highest + leaps, lead: registry.lead + leaps, lane: self.lane ?? 0, epoch: epoch)]
        }
        guard self.isInLane(registry) else {
            return self.leap(to: highest + IDClock.million, from: registry, context)
        }
        guard let floor = registry.floor else { return [.floor(1, epoch: epoch)] }
        let ahead = highest - clock.line
        if ahead < 0 { return self.mayBeCopy ? self.leap(to: highest, from: registry, context) : [] }
        // An import, or a clock that was set back, can leave the next id far beyond the line.
        if ahead > IDClock.aheadMax { return self.leap(to: highest, from: registry, context) }
        let hasScattered = Int64(floor.id) > clock.line
        guard self.mayBeCopy || (needsID && !hasScattered) else { return [] }
        return [.floor(Int32(clamping: highest + clock.scatter), epoch: floor.epoch, lead: floor.lead)]
    }

    private func leap(to id: Int64, from registry: Registry, _ context: MachineContext) -> [RegistryRecord] {
        let epoch = registry.floor?.epoch ?? max(context.leaderEpoch, self.lossEpoch)
        let clock = IDClock(at: context.time, for: registry)
        return [clock.leap(to: id, lead: registry.lead, lane: self.lane ?? 0, epoch: epoch)]
    }

    /// Whether the log may have lost records since its last leap.
    private func hasLoss(_ context: MachineContext) -> Bool {
        let lostID = self.missedMark?.highestID ?? 0
        guard let floor = self.registry.floor else { return context.leaderEpoch > 0 || self.isRestored || lostID > 0 }
        let isBackup = floor.epoch == .unknown
        return isBackup || floor.epoch < self.lossEpoch || floor.id <= lostID
    }

    private func isInLane(_ registry: Registry) -> Bool {
        self.lane.map { registry.lead % IDClock.million == $0 || registry.floorID == .max } ?? true
    }

    /// The leap after a change that imports ids near ours, or beyond them.
    private func leap(after records: [RegistryRecord], _ before: Registry, _ context: MachineContext)
        -> [RegistryRecord]
    {
        guard self.lane != nil else { return [] }
        let near = records.compactMap { record -> Int32? in
            switch record {
            case .schema(let key, _?, _): Int64(key.id) >= Int64(before.floorID) - IDClock.million ? key.id : nil
            case .nextID(_, let id, _): id > before.nextID.addingClamped(1) ? id : nil
            case .schema, .version, .settings, .floor, .formerSchema: nil
            }
        }
        guard let imported = near.max() else { return [] }
        let id = max(Int64(imported) + IDClock.million + 1, Int64(before.applying(records).nextID))
        return self.leap(to: id, from: before, context)
    }

    /// The first step of a registration. The response is its `reservedID`.
    package mutating func reserveID(for registration: Registration, _ context: MachineContext) -> Outcome<Int32?> {
        var registration = registration
        let known = self.reservations[registration.fingerprint]
        registration.reservedID = known.flatMap { context.now < $0.sharedUntil ? $0.id : nil }
        let isImport = registration.id != nil
        let result = self.run(context, mayImport: isImport, needsID: !isImport) { registry throws(RegistryError) in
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
    /// - Parameters:
    ///   - mayImport: ids in its records come from another registry. They end all reservations, and can cause a leap.
    ///   - needsID: it may reserve a new id.
    package mutating func run<Value>(
        _ context: MachineContext, mayImport: Bool = true, needsID: Bool = false,
        _ decide: (Registry) throws(RegistryError) -> Registry.Change<Value>
    ) -> Outcome<Value> {
        // The records of the activation may have been refused.
        let leap = self.leap(context, needsID: needsID)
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
            if mayImport, change.records.contains(where: \.isNextID) { self.reservations = [:] }
            return CommandResult(
                records: leap + change.records + (mayImport ? self.leap(after: change.records, registry, context) : []),
                response: .success(change.value))
        } catch {
            return .answer(.failure(error))
        }
    }

    package mutating func apply(_ record: RegistryRecord, at offset: Offset, epoch: LeaderEpoch) {
        if case .floor(let id, _, _) = record, id > self.registry.nextID || self.registry.floor == nil {
            self.mayBeCopy = false
        }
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
    fileprivate var isNextID: Bool { if case .nextID = self { true } else { false } }
}

extension Registry {
    fileprivate var mark: RegistryMark {
        RegistryMark(floorID: self.floorID, endOffset: self.endOffset, highestID: self.nextID)
    }

    fileprivate func applying(_ records: [RegistryRecord]) -> Registry {
        records.reduce(into: self) { $0.apply($1, at: $0.endOffset) }
    }

    /// A record that changes nothing. Its commit proves that no other broker has become the leader.
    package var confirmation: [RegistryRecord] {
        self.floor.map { [.floor($0.id, epoch: $0.epoch, lead: $0.lead)] } ?? []
    }
}
