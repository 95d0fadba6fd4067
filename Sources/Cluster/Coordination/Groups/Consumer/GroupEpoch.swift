/// The epochs of a consumer group, which begin again after the largest one. A group that stayed there would never get a new
/// assignment.
enum GroupEpoch {
    /// Members join with epoch 0 and leave with negative ones, and a group has epoch 1 before its first assignment.
    static func next(after epoch: Int32) -> Int32 { epoch == .max ? 2 : epoch + 1 }

    /// Whether `epoch` has advanced beyond `follower`, an epoch that only ever catches up with it.
    static func has(_ epoch: Int32, passed follower: Int32) -> Bool {
        epoch > follower || epoch > 0 && follower > epoch && follower - epoch > .max / 2
    }
}
