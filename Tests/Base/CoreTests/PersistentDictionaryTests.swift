import Core
import Synchronization
import TestSupport
import Testing

@Suite struct PersistentDictionaryTests {
    /// A key whose hash has few values, so that leaves overflow at the bottom of the tree.
    private struct Key: Hashable {
        let number: UInt64
        let hashCount: UInt64

        func hash(into hasher: inout Hasher) { hasher.combine(self.number % self.hashCount) }
    }

    /// A value that counts how often it is compared. Each copy of its entry retains it.
    private final class Value: Equatable, Sendable {
        let comparisons = Mutex(0)

        static func == (lhs: Value, rhs: Value) -> Bool {
            lhs.comparisons.withLock { $0 += 1 }
            return lhs === rhs
        }
    }

    @Test(
        "All versions have the same entries as a Dictionary", arguments: UInt64(1)...scaled(1, thorough: 3),
        [3, 40, UInt64.max])
    func model(seed: UInt64, hashCount: UInt64) {
        var random = SeededRandom(seed: seed)
        var (tree, model) = (PersistentDictionary<Key, Int>(), [Key: Int]())
        var versions = [(tree: tree, model: model)]
        for step in 0..<4000 {
            let key = Key(number: random.next() % 600, hashCount: hashCount)
            // The dictionary grows first, and then shrinks.
            if random.next() % 20 < (step < 1500 ? 3 : 19) {
                #expect(tree.removeValue(forKey: key) == model.removeValue(forKey: key))
            } else if step % 4 == 0 {
                model[key]? += 1
                let changed = tree.modify(key) { value in
                    value += 1
                    return value
                }
                #expect(changed == model[key])
            } else {
                (tree[key], model[key]) = (step, step)
            }
            #expect(tree[key] == model[key] && tree.count == model.count)
            if step % 200 == 0 { versions.append((tree, model)) }
        }
        for (old, new) in zip(versions, versions.dropFirst()) {
            #expect(Dictionary(uniqueKeysWithValues: new.tree.map { ($0.key, $0.value) }) == new.model)
            let changed = Set(old.model.keys).union(new.model.keys).filter { old.model[$0] != new.model[$0] }
            #expect(new.tree.changedKeys(from: old.tree).map(\.number).sorted() == changed.map(\.number).sorted())
        }
    }

    @Test("Dictionaries with the same entries are equal whatever their history is")
    func equality() {
        var shrunk = PersistentDictionary<Int, Int>()
        var small = PersistentDictionary<Int, Int>()
        for key in 0..<500 { shrunk[key] = key }
        for key in 12..<500 { shrunk[key] = nil }
        for key in 0..<12 { small[key] = key }
        #expect(shrunk == small && small == shrunk)
        #expect(shrunk.sortedKeys() == Array(0..<12))
        small[3] = 4
        #expect(shrunk != small)
    }

    @Test("A change of a large copy copies and compares only a few entries")
    func sharing() {
        let value = Value()
        var old = PersistentDictionary<Int, Value>()
        for key in 0..<30_000 { old[key] = value }
        let before = _getRetainCount(value)
        var new = old
        new[7] = nil
        new[30_000] = Value()
        // Two leaves are copied. A leaf has more than 16 entries only by a rare accident of the hashes.
        #expect(_getRetainCount(value) < before + 50)
        #expect(new.changedKeys(from: old).sorted() == [7, 30_000])
        #expect(value.comparisons.withLock { $0 } < 50)
    }

    @Test("A value that is not shared is changed in place")
    func inPlace() {
        var dictionary: PersistentDictionary<Int, Value> = [1: Value()]
        #expect(dictionary.modify(1) { isKnownUniquelyReferenced(&$0) } == true)
    }
}
