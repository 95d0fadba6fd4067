import Core
import Synchronization

/// Creates a sequence of seeds from an initial seed. Thread-safe.
package final class SeedSource: Sendable {
    private let count = Atomic<UInt64>(0)
    private let seed: UInt64

    init(seed: UInt64) {
        self.seed = seed
    }

    package func next() -> UInt64 {
        var random = SeededRandom(seed: self.seed &+ self.count.wrappingAdd(1, ordering: .relaxed).newValue)
        return random.next()
    }
}
