/// A dictionary whose copies share their storage, also after one of them is changed.
///
/// The first change of a copied `Dictionary` copies all entries. Here it copies one leaf of a tree and the few branches
/// above it, so a version can be published after every change. Each branch selects one of 16 children by four bits of
/// the key's hash. The iteration order is not specified and differs between processes, so sort before you use it.
public struct PersistentDictionary<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    @usableFromInline var root = HashTreeNode<Key, Value>()
    @usableFromInline var entryCount = 0

    @inlinable
    public init() {}

    @inlinable
    public var count: Int { self.entryCount }

    @inlinable
    public var isEmpty: Bool { self.entryCount == 0 }

    /// All keys, in unspecified order.
    @inlinable
    public var keys: [Key] { self.map { $0.key } }

    /// All values, in unspecified order.
    @inlinable
    public var values: [Value] { self.map { $0.value } }

    /// The keys in ascending order.
    @inlinable
    public func sortedKeys() -> [Key] where Key: Comparable {
        // `sort` is faster than `sorted`.
        var keys = Array(self.keys)
        keys.sort()
        return keys
    }

    @inlinable
    public subscript(key: Key) -> Value? {
        get { self.isEmpty ? nil : self.root.value(of: key, hash: UInt(bitPattern: key.hashValue), shift: 0) }
        set { self.update(key) { $0 = newValue } }
    }

    /// Changes, adds or removes the value of `key` in place. Nil means that there is no value.
    @inlinable
    public mutating func update(_ key: Key, _ change: (inout Value?) -> Void) {
        self.entryCount += self.root.update(key, hash: UInt(bitPattern: key.hashValue), shift: 0, change)
    }

    /// Changes the value of `key` in place. Does nothing and returns nil if there is none.
    @inlinable
    public mutating func modify<Result>(_ key: Key, _ change: (inout Value) -> Result) -> Result? {
        var result: Result?
        self.update(key) { stored in
            guard var value = stored.take() else { return }
            result = .some(change(&value))
            stored = .some(value)
        }
        return result
    }

    @inlinable
    @discardableResult
    public mutating func removeValue(forKey key: Key) -> Value? {
        var removed: Value?
        self.update(key) { removed = $0.take() }
        return removed
    }
}

extension PersistentDictionary: Equatable where Value: Equatable {
    /// The keys that only one of the dictionaries has, or whose values differ, in unspecified order.
    ///
    /// Shared storage is skipped. If one dictionary is a changed copy of the other, the time depends on the number of
    /// changes and not on the number of entries.
    @inlinable
    public func changedKeys(from old: Self) -> [Key] {
        var keys: [Key] = []
        self.root.appendDifferences(from: old.root, shift: 0, to: &keys)
        return keys
    }

    @inlinable
    public static func == (lhs: Self, rhs: Self) -> Bool {
        lhs.count == rhs.count && lhs.changedKeys(from: rhs).isEmpty
    }
}

extension PersistentDictionary: ExpressibleByDictionaryLiteral {
    @inlinable
    public init(dictionaryLiteral elements: (Key, Value)...) {
        self.init()
        for (key, value) in elements { self[key] = value }
    }
}

extension PersistentDictionary: Sequence {
    public struct Iterator: IteratorProtocol {
        @usableFromInline var leaf: ContiguousArray<HashTreeNode<Key, Value>.Entry>
        @usableFromInline var position = 0
        /// The nodes that were not visited yet.
        @usableFromInline var pending: ContiguousArray<HashTreeNode<Key, Value>>

        @inlinable
        init(_ root: HashTreeNode<Key, Value>) {
            self.leaf = root.entries
            self.pending = root.children
        }

        @inlinable
        public mutating func next() -> (key: Key, value: Value)? {
            while self.position == self.leaf.count {
                guard let node = self.pending.popLast() else { return nil }
                self.leaf = node.entries
                self.position = 0
                if !node.isLeaf { self.pending.append(contentsOf: node.children) }
            }
            let entry = self.leaf[self.position]
            self.position += 1
            guard let value = entry.value else { preconditionFailure("an entry without a value was not removed") }
            return (entry.key, value)
        }
    }

    @inlinable
    public var underestimatedCount: Int { self.entryCount }

    @inlinable
    public func makeIterator() -> Iterator { Iterator(self.root) }
}

/// A leaf with entries, or a branch with 16 children. The arrays copy themselves when a shared node is changed.
///
/// `shift` is the number of bits of the hash that the branches above the node have used.
@usableFromInline
struct HashTreeNode<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    /// Empty in a branch.
    @usableFromInline var entries: ContiguousArray<Entry> = []
    /// Empty in a leaf.
    @usableFromInline var children: ContiguousArray<HashTreeNode> = []

    @usableFromInline
    struct Entry: Sendable {
        @usableFromInline let hash: UInt
        @usableFromInline let key: Key
        /// Nil only during an update, which changes it in place.
        @usableFromInline var value: Value?

        @inlinable
        init(hash: UInt, key: Key, value: Value?) {
            self.hash = hash
            self.key = key
            self.value = value
        }
    }

    @inlinable static var bitsPerBranch: Int { 4 }
    /// A leaf with more entries becomes a branch, unless their hashes have no more bits. A lookup searches a whole leaf,
    /// and a change copies one.
    @inlinable static var leafCountMax: Int { 16 }

    @inlinable
    init() {}

    @inlinable var isLeaf: Bool { self.children.isEmpty }

    @inlinable
    static func slot(of hash: UInt, shift: Int) -> Int {
        Int(truncatingIfNeeded: hash >> shift) & (1 << Self.bitsPerBranch - 1)
    }

    @inlinable
    func value(of key: Key, hash: UInt, shift: Int) -> Value? {
        guard self.isLeaf else {
            return self.children[Self.slot(of: hash, shift: shift)]
                .value(of: key, hash: hash, shift: shift + Self.bitsPerBranch)
        }
        guard let position = self.position(of: key, hash: hash) else { return nil }
        return self.entries[position].value
    }

    @inlinable
    func position(of key: Key, hash: UInt) -> Int? {
        var position = 0
        while position < self.entries.count {
            if self.entries[position].hash == hash, self.entries[position].key == key { return position }
            position += 1
        }
        return nil
    }

    /// - Returns: the change of the number of entries.
    @inlinable
    mutating func update(_ key: Key, hash: UInt, shift: Int, _ change: (inout Value?) -> Void) -> Int {
        guard self.isLeaf else {
            let growth = self.children[Self.slot(of: hash, shift: shift)]
                .update(key, hash: hash, shift: shift + Self.bitsPerBranch, change)
            if growth < 0 { self.mergeIfSmall() }
            return growth
        }
        if let position = self.position(of: key, hash: hash) {
            change(&self.entries[position].value)
            guard self.entries[position].value == nil else { return 0 }
            self.entries.remove(at: position)
            return -1
        }
        var value: Value?
        change(&value)
        guard value != nil else { return 0 }
        self.entries.append(Entry(hash: hash, key: key, value: value))
        if self.entries.count > Self.leafCountMax, shift < UInt.bitWidth { self.split(shift: shift) }
        return 1
    }

    @inlinable
    mutating func split(shift: Int) {
        self.children = ContiguousArray(repeating: HashTreeNode(), count: 1 << Self.bitsPerBranch)
        for entry in self.entries { self.children[Self.slot(of: entry.hash, shift: shift)].entries.append(entry) }
        self.entries = []
    }

    /// Turns a branch into a leaf that is at most half full, so that the next insertion does not split it again.
    @inlinable
    mutating func mergeIfSmall() {
        var count = 0
        for child in self.children {
            count += child.entries.count
            guard child.isLeaf, count <= Self.leafCountMax / 2 else { return }
        }
        for child in self.children { self.entries.append(contentsOf: child.entries) }
        self.children = []
    }

    @inlinable
    func forEachEntry(_ body: (Entry) -> Void) {
        for entry in self.entries { body(entry) }
        for child in self.children { child.forEachEntry(body) }
    }

    @inlinable
    func appendDifferences(from old: HashTreeNode, shift: Int, to keys: inout [Key]) where Value: Equatable {
        if self.entries.sharesStorage(with: old.entries), self.children.sharesStorage(with: old.children) { return }
        guard self.isLeaf || old.isLeaf else {
            for (child, oldChild) in zip(self.children, old.children) {
                child.appendDifferences(from: oldChild, shift: shift + Self.bitsPerBranch, to: &keys)
            }
            return
        }
        self.forEachEntry { entry in
            if old.value(of: entry.key, hash: entry.hash, shift: shift) != entry.value { keys.append(entry.key) }
        }
        old.forEachEntry { entry in
            if self.value(of: entry.key, hash: entry.hash, shift: shift) == nil { keys.append(entry.key) }
        }
    }
}

extension ContiguousArray {
    @inlinable
    func sharesStorage(with other: Self) -> Bool {
        self.withUnsafeBufferPointer { mine in
            other.withUnsafeBufferPointer { mine.count == $0.count && mine.baseAddress == $0.baseAddress }
        }
    }
}
