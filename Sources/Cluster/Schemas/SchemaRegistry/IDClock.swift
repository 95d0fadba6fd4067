import Core

/// The line that keeps the ids of a restored registry apart from those that it has forgotten.
///
/// The line rises by one id a second. New ids normally stay below it, and a registry that may be an older copy goes on at the
/// line. So the copy need not know what it has lost.
///
/// Ids that are needed faster do not wait for the line. They skip the `scatter`, so a copy meets them only by chance, and only
/// until the line has passed them. 31 bits are too few to give each second a block of its own.
///
/// The `lead` lifts the line over imported ids and known losses. It is whole millions and the registry's lane, so the
/// lines of a mirror and of its source differ.
struct IDClock {
    /// Since 2025.
    private let seconds: Int64
    let line: Int64
    /// It rises by one a millisecond, from 1 to `scatterMax`.
    let scatter: Int64

    /// Ten times the versions that a registry can hold.
    static let million: Int64 = 1_000_000
    /// How far the ids may run ahead of the line. With one more scatter, that is still less than the leap after a loss.
    static let aheadMax: Int64 = 800_000
    private static let scatterMax: Int64 = 100_000
    private static let startOf2025 = Timestamp(1_735_689_600_000)

    /// While the time is not credible, the line stands below the last leap, so that it does not use up the ids.
    init(at time: Timestamp, for registry: Registry) {
        let milliseconds: Int64 = time - Self.startOf2025
        let seconds = milliseconds / 1000
        let isCredible = (0..<Int64(Registry.givenIDMax)).contains(seconds)
        self.seconds = isCredible ? seconds : Int64(registry.floorID) - 1 - registry.lead
        self.line = self.seconds + registry.lead
        self.scatter = 1 + abs(milliseconds % Self.scatterMax)
    }

    /// The record that moves new ids to the lowest line of `lane` that is not below `id`, and has at least this lead.
    func leap(to id: Int64, lead: Int64, lane: Int64, epoch: LeaderEpoch) -> RegistryRecord {
        let needed = max(lead, id - self.seconds)
        let newLead = (needed - lane + Self.million - 1) / Self.million * Self.million + lane
        return .floor(Int32(clamping: self.seconds + newLead), epoch: epoch, lead: Int32(clamping: newLead))
    }
}
