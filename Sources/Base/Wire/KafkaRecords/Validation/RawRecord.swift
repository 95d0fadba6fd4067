/// The parts of a record in the memory of its batch, for checks that must cost next to nothing.
package struct RawRecord {
    package let key: UnsafeRawBufferPointer?
    package let value: UnsafeRawBufferPointer?
    private let headerCount: Int32
    private let headers: RecordCursor

    /// Calls `body` with each record of an uncompressed batch and its index, until it returns false or a record is invalid.
    @inline(__always)
    package static func forEach(in records: ByteSlice, _ body: (Int32, RawRecord) -> Bool) {
        records.withUnsafeBytes { bytes in
            guard let start = bytes.baseAddress else { return }
            var cursor = RecordCursor(start: start, count: bytes.count)
            var index: Int32 = 0
            while cursor.remaining > 0 {
                let length = cursor.readVarint()
                guard length >= 0, Int(length) <= cursor.remaining else { return }
                var inner = RecordCursor(start: cursor.next, count: Int(length))
                cursor.skip(length)
                _ = inner.readByte()
                _ = inner.readVarlong()
                _ = inner.readVarint()
                let key = inner.readPart()
                let value = inner.readPart()
                let record = RawRecord(key: key, value: value, headerCount: inner.readVarint(), headers: inner)
                guard !inner.hasFailed, body(index, record) else { return }
                index &+= 1
            }
        }
    }

    package var hasHeaders: Bool { self.headerCount > 0 }

    /// The value of the last header with this name.
    package func header(_ name: [UInt8]) -> UnsafeRawBufferPointer? {
        var cursor = self.headers
        var found: UnsafeRawBufferPointer?
        for _ in 0..<max(0, self.headerCount) {
            let key = cursor.readPart()
            let value = cursor.readPart()
            guard !cursor.hasFailed else { return nil }
            if key?.elementsEqual(name) == true { found = value }
        }
        return found
    }
}

extension RecordCursor {
    @inline(__always)
    fileprivate mutating func readPart() -> UnsafeRawBufferPointer? {
        let length = self.readVarint()
        let start = self.next
        self.skip(length)
        return length < 0 || self.hasFailed ? nil : UnsafeRawBufferPointer(start: start, count: Int(length))
    }
}
