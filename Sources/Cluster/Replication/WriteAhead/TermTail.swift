import Core

/// The records of one term that its confirmed manifest does not have.
struct TermTail: Sendable {
    /// The end offset of the confirmed manifest.
    var manifestEnd: Offset
    /// The records below are confirmed.
    var confirmedEnd: Offset
    /// The records below are in objects.
    var writtenEnd: Offset
    /// The appends that are in no object yet, oldest first.
    var waiting: [WriteAheadWriter.Append] = []
    /// The chunks that keep objects from being deleted, oldest first.
    private(set) var holds: [Hold] = []
    /// The size of the records from `manifestEnd` to `writtenEnd`, or more.
    private(set) var byteCount = 0
    /// The latest carried chunk, until it is released. It repeats the chunks before it.
    private(set) var carried: Hold?
    /// Whether the next chunk begins at `manifestEnd`.
    var mustCarry = false
    /// Whether an upload was requested and no manifest was confirmed since.
    var isUploading = false
    /// Whether the term continues an earlier one and has no chunk yet. Its producers have waited for the takeover.
    private(set) var followsPause: Bool

    struct Hold: Sendable {
        let object: Int64
        let endOffset: Offset
        let byteCount: Int
    }

    init(at offset: Offset) {
        (self.manifestEnd, self.confirmedEnd, self.writtenEnd) = (offset, offset, offset)
        self.followsPause = offset > 0
    }

    mutating func add(_ hold: Hold, isCarried: Bool) {
        self.holds.append(hold)
        self.followsPause = false
        self.byteCount = hold.byteCount + (isCarried ? 0 : self.byteCount)
        if isCarried { self.carried = hold }
    }

    /// Removes the oldest holds while `isReleased` is true, and returns them.
    mutating func release(while isReleased: (Hold) -> Bool) -> [Hold] {
        let released = Array(self.holds.prefix(while: isReleased))
        self.holds.removeFirst(released.count)
        for hold in released where hold.object >= self.carried?.object ?? 0 {
            self.byteCount -= hold.byteCount
            self.carried = nil
        }
        return released
    }
}
