import Glibc
import System

/// Records to be written from the page cache to the disk before the next flush. Created under the log's lock and performed by
/// an I/O thread without it.
package struct WriteOutTicket: Sendable {
    package let byteCount: Int
    let offset: Int
    let file: FileSlot
    /// Whether the records leave the page cache once they are written.
    let evicts: Bool

    /// Blocks until the bytes are written. They survive a power loss only after the next flush.
    ///
    /// If it throws `storage`, the log must not be used any more, as after a failed flush: the system reports a failure only
    /// once.
    package func perform() throws(LogError) {
        guard self.byteCount > 0 else { return }
        do {
            let file = try self.file.file()
            try file.writeOut(at: Int64(self.offset), count: Int64(self.byteCount))
            if self.evicts { file.evict(at: Int64(self.offset), count: Int64(self.byteCount)) }
        } catch {
            // The segment may have been deleted meanwhile.
            guard error.errno == ENOENT else { throw LogError(error) }
        }
    }
}

extension PartitionLog {
    /// The size of the active segment's records that may be only in the page cache. Closed segments are flushed.
    package var cachedByteCount: Int { self.active.size - self.active.writtenOutSize }

    /// Returns the records to be written next.
    ///
    /// The last block is left out. The system locks a page while it waits for room in the disk's queue, and the next append
    /// would sleep until then.
    package func prepareWriteOut(evicts: Bool = false) -> WriteOutTicket {
        let segment = self.active
        let start = segment.writtenOutSize
        let end = max(start, segment.size - segment.size % self.fileSystem.cacheBlockBytes)
        segment.writtenOutSize = end
        return WriteOutTicket(byteCount: end - start, offset: start, file: segment.log, evicts: evicts)
    }
}
