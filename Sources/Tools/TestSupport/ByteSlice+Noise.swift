package import Core

extension ByteSlice {
    /// Bytes without a period, so that a part at a wrong position differs from the right one. Always the same ones.
    package static func noise(count: Int) -> ByteSlice {
        var random = SeededRandom(seed: 1)
        let storage = ByteStorage(capacity: count + 8)
        for position in stride(from: 0, to: count, by: 8) {
            storage.base.storeBytes(of: random.next(), toByteOffset: position, as: UInt64.self)
        }
        return ByteSlice(storage: storage, start: 0, count: count)
    }
}
