import Core

/// A directory on a simulated disk: its current entries and the synchronized ones.
struct DiskFolder {
    enum Target {
        case file(DiskFile)
        case folder

        var isFolder: Bool { if case .folder = self { true } else { false } }
    }

    /// An unsynchronized change of the entries.
    enum Change {
        case set(name: String, Target)
        case remove(name: String)
        case rename(from: String, to: String)
    }

    private(set) var names: [String: Target] = [:]
    private var durable: [String: Target] = [:]
    private var changes: [Change] = []

    /// The targets of the current and of the synchronized entries.
    var targets: [Target] { Array(self.names.values) + self.durable.values }

    /// Applies an unsynchronized change. Returns the previous target of the changed name.
    mutating func change(_ change: Change) -> Target? {
        self.changes.append(change)
        return self.apply(change)
    }

    private mutating func apply(_ change: Change) -> Target? {
        switch change {
        case .set(let name, let target): return self.names.updateValue(target, forKey: name)
        case .remove(let name): return self.names.removeValue(forKey: name)
        case .rename(let source, let target):
            let old = self.names[target]
            self.names[target] = self.names.removeValue(forKey: source)
            return old
        }
    }

    mutating func synchronize() {
        self.durable = self.names
        self.changes.removeAll(keepingCapacity: true)
    }

    /// Keeps a random prefix of the unsynchronized changes. Returns the others.
    mutating func losePower(_ random: inout SeededRandom) -> ArraySlice<Change> {
        guard !self.changes.isEmpty else { return [] }
        let kept = self.changes.prefix(Int.random(in: 0...self.changes.count, using: &random))
        self.names = self.durable
        for change in kept { _ = self.apply(change) }
        self.durable = self.names
        defer { self.changes = [] }
        return self.changes.dropFirst(kept.count)
    }
}
