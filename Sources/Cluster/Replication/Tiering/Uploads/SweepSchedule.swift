/// Decides at which ticks a leader lists the objects of its partition.
///
/// A listing finds only what late requests have written: those of earlier leaders, and repeated puts of deleted objects.
/// So listings become rare while nothing happens.
package struct SweepSchedule: Equatable, Sendable {
    private var ticksLeft = 0
    private var pause = 4

    /// With the default task interval, they are 6 hours and 8 minutes long, respectively.
    private static let pauseMax = 720
    private static let pauseAfterDeletion = 16

    package init() {}

    /// Whether to list the objects now.
    package mutating func tick() -> Bool {
        self.ticksLeft -= 1
        guard self.ticksLeft <= 0 else { return false }
        (self.ticksLeft, self.pause) = (self.pause, min(2 * self.pause, Self.pauseMax))
        return true
    }

    package mutating func objectsDeleted() {
        self.ticksLeft = min(self.ticksLeft, Self.pauseAfterDeletion)
        self.pause = min(self.pause, Self.pauseAfterDeletion)
    }
}
