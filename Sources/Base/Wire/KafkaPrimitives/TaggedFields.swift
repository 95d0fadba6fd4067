/// The state of reading the tagged fields of a structure (KIP-482).
public struct TaggedFields: Sendable {
    /// The number of remaining fields.
    @usableFromInline var remaining: UInt32
    /// The tag of the current field; -1 before the first one.
    @usableFromInline var lastTag: Int64
    /// The end of the current field.
    @usableFromInline var end: Int

    @usableFromInline
    init(remaining: UInt32, end: Int) {
        self.remaining = remaining
        self.lastTag = -1
        self.end = end
    }
}

extension ByteReader {
    /// Begins to read the tagged fields of a structure. Throws an error if there are more than `taggedFieldCountMax`.
    @inlinable
    public mutating func readTaggedFields() throws(DecodeError) -> TaggedFields {
        let count = try self.readUnsignedVarint()
        guard count <= UInt32(Self.taggedFieldCountMax) else { throw self.failure(.invalidLength) }
        return TaggedFields(remaining: count, end: self.position)
    }

    /// The tag of the next field, or nil at the end. Throws `invalidTaggedField` if the previous field was not read
    /// completely or if the tags are not in ascending order.
    public mutating func nextTaggedField(_ fields: inout TaggedFields) throws(DecodeError) -> UInt32? {
        guard self.position == fields.end else { throw self.failure(.invalidTaggedField) }
        if fields.remaining == 0 { return nil }
        fields.remaining -= 1
        let tag = try self.readUnsignedVarint()
        guard Int64(tag) > fields.lastTag else { throw self.failure(.invalidTaggedField) }
        fields.lastTag = Int64(tag)
        let size = Int(try self.readUnsignedVarint())
        guard size <= self.remaining else { throw self.failure(.truncated) }
        fields.end = self.position + size
        return tag
    }

    /// Skips the current field.
    @inlinable
    public mutating func skipTaggedField(_ fields: TaggedFields) throws(DecodeError) {
        self.position = fields.end
    }

    /// Skips all tagged fields.
    @inlinable
    public mutating func skipTaggedFields() throws(DecodeError) {
        var fields = try self.readTaggedFields()
        while try self.nextTaggedField(&fields) != nil {
            try self.skipTaggedField(fields)
        }
    }
}

extension ByteWriter {
    /// Begins a tagged field. Write its contents, then call `endTaggedField`.
    ///
    /// The contents must not include parts of files.
    @inlinable
    public mutating func beginTaggedField(_ tag: UInt32) -> Int {
        self.writeUnsignedVarint(tag)
        return self.count
    }

    /// Inserts the size of the contents that were written since `start`.
    public mutating func endTaggedField(from start: Int) {
        let size = self.count - start
        let width = Self.unsignedVarlongSize(UInt64(size))
        // The writer must not grow while the contents are beyond its count, and any varint reserves this much.
        self.reserve(Self.unsignedVarlongSize(.max))
        let content = self.storage.base + start
        (content + width).copyMemory(from: content, byteCount: size)
        self.count = start
        self.writeUnsignedVarint(UInt32(size))
        self.count += size
    }
}
