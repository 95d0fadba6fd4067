import Core
import Synchronization
import System
import Wire

/// The name of a segment's log file in a journal.
struct JournalKey: Hashable, Sendable {
    let topicID: TopicID
    /// The name of the partition directory.
    let folder: String
    let baseOffset: Offset
}

/// An entry of a commit.
///
/// Format: the topic id, the partition directory as a string, the base offset (8 bytes), and the position in the segment (4).
/// Then the size (4) and the bytes of batches; or nothing, with the position -1.
enum JournalEntry {
    case batches(JournalKey, position: Int, ByteSlice)
    /// The earlier entries of the segment are void.
    case release(JournalKey)

    fileprivate static let releasePosition: Int32 = -1

    init(reading reader: inout ByteReader) throws(DecodeError) {
        let key = JournalKey(
            topicID: TopicID(try reader.readUUID()), folder: try reader.readString(compact: false),
            baseOffset: Offset(try reader.readInt64()))
        let position = try reader.readInt32()
        guard position != Self.releasePosition else {
            self = .release(key)
            return
        }
        self = .batches(key, position: Int(position), try reader.readBytes(compact: false))
    }
}

/// An active segment whose appends go through a journal, until it is released.
final class JournaledSegment: Sendable {
    let file: FileSlot
    /// Set with the lock of the journal, once the file is flushed.
    let isReleased = Atomic(false)
    /// The generation of its latest entry. Used with the lock of the journal.
    let generation = Atomic<Int64>(0)
    /// The positions that may be only in the page cache. Used with the lock of the journal.
    private(set) nonisolated(unsafe) var cached = 0..<0
    private let encodedKey: ByteSlice

    init(_ key: JournalKey, file: FileSlot) {
        var writer = ByteWriter(capacity: 32 + key.folder.utf8.count)
        writer.writeUUID(key.topicID.uuid)
        writer.writeString(key.folder, compact: false)
        writer.writeInt64(key.baseOffset.rawValue)
        self.encodedKey = writer.finish()
        self.file = file
    }

    /// Writes `JournalEntry.batches`.
    func writeEntry(_ pieces: SmallArray<ByteSlice>, at position: Int, to writer: inout ByteWriter) {
        let byteCount = pieces.reduce(0) { $0 + $1.count }
        // Batches that have bypassed the journal were flushed with all earlier ones.
        self.cached = (position == self.cached.upperBound ? self.cached.lowerBound : position)..<position + byteCount
        writer.writeRaw(self.encodedKey)
        writer.writeInt32(Int32(position))
        writer.writeInt32(Int32(byteCount))
        for piece in pieces { writer.writeRaw(piece) }
    }

    /// Writes `JournalEntry.release`.
    func writeRelease(to writer: inout ByteWriter) {
        writer.writeRaw(self.encodedKey)
        writer.writeInt32(JournalEntry.releasePosition)
    }

    /// Begins to write the cached bytes to the disk, except the last block, because the next append would wait for it.
    func beginWriteOut() {
        let (start, end) = (self.cached.lowerBound, self.cached.upperBound / OpenFile.blockBytes * OpenFile.blockBytes)
        guard start < end else { return }
        self.file.fileIfOpen?.beginWriteOut(at: Int64(start), count: Int64(end - start))
        self.cached = end..<self.cached.upperBound
    }

    /// Flushes the file, unless it was deleted.
    func flush() throws(FileSystemError) { try self.file.fileIfPresent()?.synchronize() }
}
