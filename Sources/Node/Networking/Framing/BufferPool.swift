import Core
import System
import Wire

/// The receive buffers that a loop lends to its connections while data is pending.
///
/// Returned buffers are kept up to a limit and released after a while without use, so that an idle loop uses little
/// memory. Only on the loop.
final class BufferPool {
    /// Enough for the records that wait for a flush. A new buffer costs a page fault for each of its pages.
    private static let usefulBytesMax = 64 * 1024 * 1024
    /// Buffers of a size that was not used for this long are released.
    private static let idleMax = Interval.seconds(10)
    private static let smallest = ReceiveSize.smallest
    /// Sizes are powers of two from 16 KiB to 16 MiB. Larger buffers are used once.
    private static let classCount = 11
    private static let sharedCountMax = 32

    private let loop: EventLoop
    private let retainedBytesMax: Int
    private var free: [[ByteStorage]] = Array(repeating: [], count: BufferPool.classCount)
    /// Returned buffers to which slices still referred, such as records that waited for their write. Oldest first.
    private var shared: [ByteStorage?] = []
    private var wasUsed = Array(repeating: false, count: BufferPool.classCount)
    private(set) var retainedBytes = 0
    private var isTrimScheduled = false

    /// - Parameter retainedBytesMax: the maximum size of all unused buffers.
    init(loop: EventLoop, retainedBytesMax: Int = .max) {
        self.loop = loop
        self.retainedBytesMax = min(retainedBytesMax, Self.usefulBytesMax)
    }

    /// A buffer of at least `capacity` bytes without other references.
    func lend(_ capacity: Int) -> ByteStorage {
        guard let index = Self.classIndex(capacity) else { return ByteStorage(capacity: capacity) }
        self.wasUsed[index] = true
        if self.free[index].isEmpty { self.reclaimShared() }
        if let storage = self.free[index].popLast() {
            self.retainedBytes -= storage.capacity
            return storage
        }
        return ByteStorage(toFill: Self.smallest << index)
    }

    /// Clears `slot`, and keeps the buffer for reuse once there are no other references to it.
    func takeBack(_ slot: inout ByteStorage?) {
        let isUnique = isKnownUniquelyReferenced(&slot)
        guard let storage = slot.take(), let index = Self.classIndex(storage.capacity),
            storage.capacity == Self.smallest << index, self.retainedBytes + storage.capacity <= self.retainedBytesMax
        else { return }
        if isUnique { self.free[index].append(storage) } else { self.shared.append(storage) }
        self.retainedBytes += storage.capacity
        if self.shared.count > Self.sharedCountMax { self.forgetOldestShared() }
        self.scheduleTrim()
    }

    private func reclaimShared() {
        for index in self.shared.indices.reversed() where isKnownUniquelyReferenced(&self.shared[index]) {
            var storage = self.shared.remove(at: index)
            self.retainedBytes -= storage?.capacity ?? 0
            self.takeBack(&storage)
        }
    }

    private func forgetOldestShared() { self.retainedBytes -= self.shared.removeFirst()?.capacity ?? 0 }

    private static func classIndex(_ capacity: Int) -> Int? {
        var index = 0
        while index < self.classCount {
            if capacity <= self.smallest << index { return index }
            index += 1
        }
        return nil
    }

    private func scheduleTrim() {
        guard !self.isTrimScheduled else { return }
        self.isTrimScheduled = true
        _ = self.loop.schedule(after: Self.idleMax) { [weak self] in self?.trim() }
    }

    /// Releases unused buffers. The timer runs only while there are any, so that an idle loop is not woken up.
    private func trim() {
        self.isTrimScheduled = false
        while !self.shared.isEmpty { self.forgetOldestShared() }
        for index in 0..<Self.classCount {
            if !self.wasUsed[index] {
                self.retainedBytes -= self.free[index].reduce(0) { $0 + $1.capacity }
                self.free[index].removeAll()
            }
            self.wasUsed[index] = false
        }
        if self.retainedBytes > 0 { self.scheduleTrim() }
    }
}
