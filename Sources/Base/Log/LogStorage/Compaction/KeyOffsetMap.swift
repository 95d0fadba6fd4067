import CSystem
import Core
import Glibc

/// The memory limits of a compaction.
package struct CompactionMemory: Hashable, Sendable {
    /// Memory for the offsets of keys: `log.cleaner.dedupe.buffer.size` divided by the number of threads.
    package var keyBytes: Int
    /// The maximum load factor of the key map: `log.cleaner.io.buffer.load.factor`.
    package var loadFactor: Double
    /// The size of the read buffer: `log.cleaner.io.buffer.size` divided by the number of threads.
    package var bufferBytes: Int
    /// Larger logs are compacted without filling the page cache, where they would displace the records that consumers are
    /// about to read. Smaller ones stay there, such as those that a new coordinator has to load.
    package var cachedBytesMax = 512 << 20

    package init(keyBytes: Int = 134_217_728, loadFactor: Double = 0.9, bufferBytes: Int = 524_288) {
        self.keyBytes = keyBytes
        self.loadFactor = loadFactor
        self.bufferBytes = bufferBytes
    }
}

/// Maps the hash of each key to its latest offset, in memory of a fixed size.
///
/// It has as many slots as Kafka's map of the same configuration, but they are smaller, which leaves memory for buffers.
///
/// Uses open addressing with linear probing. The last word of a free slot is zero, so that new memory from the system
/// needs no initialization and is allocated only when it is used.
final class KeyOffsetMap {
    /// Consists of 32-bit words, so that it has no padding.
    private struct Slot {
        private var words: (UInt32, UInt32, UInt32, UInt32)
        /// The offset after the latest record of the key, relative to `baseOffset`; 0 in a free slot.
        var nextOffset: UInt32

        var hash: KeyHash.Value {
            get { unsafeBitCast(self.words, to: KeyHash.Value.self) }
            set { self.words = unsafeBitCast(newValue, to: (UInt32, UInt32, UInt32, UInt32).self) }
        }
    }

    private let slots: UnsafeMutablePointer<Slot>
    private let slotCount: Int
    /// The maximum number of keys.
    let capacity: Int
    private(set) var count = 0
    /// The first offset that was inserted.
    private var baseOffset: Offset = 0
    private let hash: KeyHash
    private var lastOffset = Offset.unknown
    /// A bit for each of the first offsets from `baseOffset` on, which is set if its key has a later record.
    private var superseded: [UInt64]
    /// Bits that are not set yet. If many are set in one loop, their cache misses overlap.
    private var pendingBits: [UInt32] = []

    private static let pendingBitsMax = 16 << 10
    private static let slotSize = MemoryLayout<Slot>.stride
    /// The configured memory for each slot, as in Kafka.
    private static let bytesPerKey = 24
    /// Kafka's maximum for one thread.
    private static let bytesMax = Int(Int32.max)

    /// Creates a map for the keys of at most `recordCount` records, limited by `memory`.
    init(recordCount: Int64, memory: CompactionMemory, secret: (UInt64, UInt64)) {
        // Also handles NaN.
        let loadFactor = memory.loadFactor > 0.01 ? min(memory.loadFactor, 0.95) : 0.01
        let most = max(2, min(memory.keyBytes, Self.bytesMax) / Self.bytesPerKey)
        let wanted = (Double(max(recordCount, 0)) / loadFactor).rounded(.up) + 2
        var slotCount = wanted < Double(most) ? Int(wanted) : most
        var bytes = Self.map(slotCount)
        // A smaller map requires more passes.
        while bytes == nil, slotCount > 1024 {
            slotCount /= 2
            bytes = Self.map(slotCount)
        }
        guard let bytes else { preconditionFailure("no memory for \(slotCount) keys") }
        self.slots = bytes.bindMemory(to: Slot.self, capacity: slotCount)
        self.slotCount = slotCount
        self.capacity = max(1, min(Int(Double(slotCount) * loadFactor), slotCount - 1))
        // At most two bytes for each slot.
        self.superseded = Array(repeating: 0, count: min(Int(max(recordCount, 0) / 64) + 1, slotCount / 4))
        self.hash = KeyHash(secret: secret)
    }

    deinit {
        munmap(self.slots, self.slotCount * Self.slotSize)
    }

    /// Allocates zeroed memory, with large pages if available to avoid TLB misses.
    private static func map(_ slotCount: Int) -> UnsafeMutableRawPointer? {
        let size = slotCount * Self.slotSize
        let memory = mmap(nil, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
        guard let memory, memory != MAP_FAILED else { return nil }
        // This is only a hint.
        if size >= Self.largePagesFrom { _ = madvise(memory, size, MADV_HUGEPAGE) }
        return memory
    }

    /// Smaller maps would waste most of a large page.
    private static let largePagesFrom = 16 << 20

    // MARK: - Keys

    func hash(of key: UnsafeRawBufferPointer) -> KeyHash.Value { self.hash.value(of: key) }

    /// Starts to load the first slots of several keys into the CPU cache in parallel.
    func prefetch(_ hashes: [KeyHash.Value]) {
        for line: UInt in 0..<3 {
            for hash in hashes { apus_prefetch(UInt(bitPattern: self.slots + self.start(of: hash)) &+ 64 * line) }
        }
    }

    /// Stores the offset of a key, which must be greater than all previous ones. Returns false if the map is full
    /// or the offset is too far from the first one.
    func insert(_ hash: KeyHash.Value, at offset: Offset) -> Bool {
        precondition(offset >= 0)
        if self.count == 0 { self.baseOffset = offset }
        let distance = offset - self.baseOffset
        guard self.count < self.capacity, distance < Int64(UInt32.max) else { return false }
        // Bits cannot tell apart two records with the same offset.
        if offset <= self.lastOffset { self.superseded = [] }
        self.lastOffset = offset
        // The records of a damaged batch may be out of order. Without an entry, all records of the key are kept.
        guard distance >= 0 else { return true }
        let index = self.index(of: hash)
        if self.slots[index].nextOffset == 0 {
            self.count += 1
            self.slots[index].hash = hash
        } else {
            self.pendingBits.append(self.slots[index].nextOffset - 1)
            if self.pendingBits.count == Self.pendingBitsMax { self.setPendingBits() }
        }
        self.slots[index].nextOffset = UInt32(distance + 1)
        return true
    }

    private func setPendingBits() {
        let bits = self.pendingBits
        self.pendingBits = []
        self.superseded.withUnsafeMutableBufferPointer { words in
            for bit in bits where Int(bit / 64) < words.count { words[Int(bit / 64)] |= 1 << (bit % 64) }
        }
    }

    /// The latest offset of a key, or `unknown`.
    func offset(of hash: KeyHash.Value) -> Offset {
        let next = self.slots[self.index(of: hash)].nextOffset
        return next == 0 ? .unknown : self.baseOffset + Int64(next - 1)
    }

    /// Whether `isSuperseded` knows these offsets, so that their keys need not be looked up.
    func knowsOffsets(from first: Offset, to last: Offset) -> Bool {
        self.count > 0 && first >= self.baseOffset && (last - self.baseOffset) / 64 < Int64(self.superseded.count)
    }

    /// Whether the key that was inserted at `offset` was inserted again.
    func isSuperseded(_ offset: Offset) -> Bool {
        if !self.pendingBits.isEmpty { self.setPendingBits() }
        let (word, bit) = Int(offset - self.baseOffset).quotientAndRemainder(dividingBy: 64)
        return self.superseded[word] & 1 << bit != 0
    }

    private func start(of hash: KeyHash.Value) -> Int {
        Int(hash.low.multipliedFullWidth(by: UInt64(self.slotCount)).high)
    }

    /// The slot of the hash, or the free slot for it. There is always a free slot.
    private func index(of hash: KeyHash.Value) -> Int {
        var index = self.start(of: hash)
        while self.slots[index].nextOffset != 0, self.slots[index].hash != hash {
            index += 1
            if index == self.slotCount { index = 0 }
        }
        return index
    }
}
