package import Core

/// Offsets of groups that wait for staged commits. A transaction may have committed them, and a failover would abort its
/// records. A later round copies them, so that they advance even if some commit is always staged.
package struct HeldOffsets: Sendable {
    package typealias Offsets = [String: [TopicPartition: GroupPosition]]

    private var offsets: Offsets = [:]
    private var stages: [CommitResponse] = []

    package init() {}

    /// Returns the offsets of an earlier call if their commits are released, and then holds the new ones.
    ///
    /// - Parameter stages: as of a moment after the offsets were read.
    package mutating func exchange(_ offsets: Offsets, behind stages: [CommitResponse]) -> Offsets {
        guard !stages.contains(where: { $0.holds(anyOf: self.stages) }) else { return [:] }
        let released = self.offsets
        self.offsets = offsets
        self.stages = stages
        return released
    }
}
