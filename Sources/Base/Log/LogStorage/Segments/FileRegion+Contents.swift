package import Core
import System
package import Wire

extension FileRegion {
    /// Reads the region into memory.
    package func contents() throws(LogError) -> ByteSlice {
        guard let file = self.owner as? OpenFile else { preconditionFailure("the region does not belong to a file") }
        do throws(FileSystemError) {
            return try file.readSlice(at: self.offset, count: self.count)
        } catch {
            throw LogError(error)
        }
    }

    /// Whether the region is worth a direct read: it is large, and not in the page cache. Makes a file call.
    package var isCold: Bool {
        guard self.count >= Self.coldBytesMin, let file = self.owner as? OpenFile else { return false }
        return !file.isCached(at: self.offset, count: self.count)
    }

    /// Smaller reads gain from the read-ahead of the system.
    private static let coldBytesMin = 256 << 10

    /// A copy of the region in memory. Blocks on the disk. Throws `storage` if the file ends before the region.
    ///
    /// - Parameter isReadOnce: whether a cold region is read directly, and stays out of the page cache.
    package func copied(isReadOnce: Bool = true) throws(LogError) -> FileRegion {
        guard let file = self.owner as? OpenFile else { preconditionFailure("the region does not belong to a file") }
        let copy = try LogError.storage { () throws(FileSystemError) in
            try HeldFile(copying: file, at: Int(self.offset), count: self.count, sparesCache: isReadOnce && self.isCold)
        }
        guard let copy else { throw LogError(.storage, "the log was truncated during a read") }
        return FileRegion(owner: copy, descriptor: -1, offset: self.offset, count: self.count)
    }

    /// Reads the region into the page cache, unless it is there. Blocks on the disk.
    package func load() {
        guard let file = self.owner as? OpenFile, !file.isCached(at: self.offset, count: self.count) else { return }
        file.load(at: self.offset, count: Int64(self.count))
    }
}

/// A batch of a `FileRegion`, without its records.
package struct BatchOutline: Sendable {
    /// Nil for a message of an old format, which may contain all offsets since the one before it.
    package let header: RecordBatchHeader?
    /// Inclusive.
    package let lastOffset: Offset
    /// Its bytes, from the start of the region.
    package let positions: Range<Int>
}

extension FileRegion {
    /// Small batches are read together, and of larger ones only the header.
    private static let smallBatchBytesMax = 2048
    private static let outlineBufferBytes = 16 << 10

    /// Calls `body` with each complete batch until it returns false. Blocks unless the region is in memory.
    package func forEachBatch(_ body: (BatchOutline) -> Bool) throws(LogError) {
        let buffer = ByteStorage(capacity: min(self.count, Self.outlineBufferBytes))
        var (buffered, position, previousSize) = (0..<0, 0, 0)
        while position + StoredBatch.frameSize <= self.count {
            if min(position + RecordBatchHeader.size, self.count) > buffered.upperBound {
                let at = self.offset + Int64(position)
                let wanted = previousSize > Self.smallBatchBytesMax ? RecordBatchHeader.size : buffer.capacity
                let room = min(position == 0 ? Self.smallBatchBytesMax : wanted, self.count - position)
                let count = self.owner.readRegion(
                    into: UnsafeMutableRawBufferPointer(start: buffer.base, count: room), at: at)
                guard count == room else { throw LogError(.storage, "cannot read the batch at position \(at)") }
                buffered = position..<position + count
            }
            let batch = try StoredBatch(
                at: buffer.base + (position - buffered.lowerBound), available: buffered.upperBound - position,
                left: .max,
                position: position)
            guard let batch, batch.endPosition <= self.count,
                body(
                    BatchOutline(
                        header: batch.header, lastOffset: batch.lastOffset, positions: position..<batch.endPosition))
            else { break }
            (position, previousSize) = (batch.endPosition, batch.size)
        }
    }

    /// A part of the region, by positions from its start.
    package subscript(positions: Range<Int>) -> FileRegion {
        precondition(
            positions.lowerBound >= 0 && positions.upperBound <= self.count, "the part is outside of the region")
        return FileRegion(
            owner: self.owner, descriptor: self.descriptor, offset: self.offset + Int64(positions.lowerBound),
            count: positions.count)
    }
}
