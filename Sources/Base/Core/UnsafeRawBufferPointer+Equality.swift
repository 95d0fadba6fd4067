extension UnsafeRawBufferPointer {
    /// Like `elementsEqual`, but compares the lengths first and then eight bytes at a time. Not for secrets, because it
    /// stops at the first difference.
    @inlinable
    public func hasSameBytes(as other: UnsafeRawBufferPointer) -> Bool {
        let count = self.count
        guard count == other.count else { return false }
        guard let left = self.baseAddress, let right = other.baseAddress, left != right else { return true }
        var index = 0
        while count - index >= 8 {
            guard (left + index).loadUnaligned(as: UInt64.self) == (right + index).loadUnaligned(as: UInt64.self) else {
                return false
            }
            index += 8
        }
        return self[index...].elementsEqual(other[index...])
    }
}
