/// One group with its offsets.
struct GroupEntry: Sendable {
    let id: GroupID
    var group: Group = .simple
    var offsets = GroupOffsets()
}

/// The groups of a coordinator by id, with an iteration order that does not depend on hashing.
struct GroupTable: Sendable {
    /// The position of each group in `entries`. Positions of removed groups are reused.
    private var positions: [GroupID: Int] = [:]
    /// Free positions are nil.
    private var entries: ContiguousArray<GroupEntry?> = []
    private var free: [Int] = []

    var count: Int { self.positions.count }

    /// All positions, including free ones, for work that visits the groups in steps.
    var positionRange: Range<Int> { self.entries.indices }

    /// The group at a position, mutable in place; nil if the position is free.
    subscript(position position: Int) -> GroupEntry? {
        get { self.entries[position] }
        _modify {
            yield &self.entries[position]
        }
    }

    /// The group with this id, mutable in place; nil if it does not exist.
    subscript(id: GroupID) -> GroupEntry? {
        get { self.positions[id].flatMap { self.entries[$0] } }
        _modify {
            if let position = self.positions[id] {
                yield &self.entries[position]
                precondition(self.entries[position] != nil, "`remove` removes a group")
            } else {
                var none: GroupEntry?
                yield &none
                precondition(none == nil, "`add` adds a group")
            }
        }
    }

    /// The position of the group with this id. The group is added if it does not exist.
    mutating func add(_ id: GroupID) -> Int {
        if let position = self.positions[id] { return position }
        let position = self.free.popLast() ?? self.entries.count
        if position == self.entries.count { self.entries.append(nil) }
        self.entries[position] = GroupEntry(id: id)
        self.positions[id] = position
        return position
    }

    mutating func remove(_ id: GroupID) {
        guard let position = self.positions.removeValue(forKey: id) else { return }
        self.entries[position] = nil
        self.free.append(position)
    }
}
