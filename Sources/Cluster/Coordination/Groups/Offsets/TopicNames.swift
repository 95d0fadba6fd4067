import Core

/// Stores each topic name and topic id once. Offsets refer to them by number.
struct TopicNames: Equatable, Sendable {
    /// The number of a topic's name.
    struct Number: Hashable, Comparable, Sendable {
        fileprivate let rawValue: UInt32

        static func < (lhs: Number, rhs: Number) -> Bool { lhs.rawValue < rhs.rawValue }
    }

    /// The number of a topic's id.
    struct IDNumber: Hashable, Sendable {
        fileprivate let rawValue: UInt32
    }

    /// Numbers values, and hands the numbers of removed ones out again.
    private struct Table<Value: Hashable & Sendable>: Equatable, Sendable {
        /// A free place keeps its last value.
        private(set) var values: [Value] = []
        private(set) var numbers: [Value: UInt32] = [:]
        private var free: [UInt32] = []

        mutating func add(_ value: Value) -> UInt32 {
            if let number = self.numbers[value] { return number }
            let number = self.free.popLast() ?? UInt32(self.values.count)
            if number == self.values.count { self.values.append(value) } else { self.values[Int(number)] = value }
            self.numbers[value] = number
            return number
        }

        mutating func remove(where isUnused: (UInt32) -> Bool) {
            self.free += self.numbers.values.filter(isUnused).sorted(by: >)
            self.numbers = self.numbers.filter { !isUnused($0.value) }
            precondition(self.numbers.count + self.free.count == self.values.count, "a number is either used or free")
        }
    }

    private var names = Table<String>()
    private var ids = Table<TopicID>()
    /// The count after the last `keep`.
    private var keptCount = 0

    /// So few entries are not worth a search of all offsets.
    private static let spareCount = 256

    subscript(number: Number) -> String { self.names.values[Int(number.rawValue)] }

    subscript(number: IDNumber) -> TopicID { self.ids.values[Int(number.rawValue)] }

    /// All ids, some of which may no longer be in use.
    var knownIDs: some Sequence<TopicID> { self.ids.numbers.keys.lazy.filter { $0 != .zero } }

    /// The number of names and ids.
    var count: Int { self.names.numbers.count + self.ids.numbers.count }

    /// Whether the count has doubled since the last `keep`.
    var hasGrown: Bool { self.count > 2 * self.keptCount + Self.spareCount }

    /// The number of a known name; nil for an unknown name.
    func number(of name: String) -> Number? { self.names.numbers[name].map(Number.init) }

    /// The number of a name, which is added if it is unknown.
    mutating func add(_ name: String) -> Number { Number(rawValue: self.names.add(name)) }

    /// The number of an id, which is added if it is unknown.
    mutating func add(_ id: TopicID) -> IDNumber { IDNumber(rawValue: self.ids.add(id)) }

    /// Forgets all other names and ids. Their numbers will mean other topics.
    mutating func keep(_ names: Set<Number>, _ ids: Set<IDNumber>) {
        self.names.remove { !names.contains(Number(rawValue: $0)) }
        self.ids.remove { !ids.contains(IDNumber(rawValue: $0)) }
        self.keptCount = self.count
    }
}
