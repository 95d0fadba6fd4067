import Foundation
import Wire

/// A file whose bytes depend on their position. It is deleted with this object.
final class TestFile: RegionFile {
    let descriptor: Int32
    let bytes: [UInt8]
    private let path: String

    init(count: Int) throws {
        var bytes = [UInt8](repeating: 0, count: count)
        for index in stride(from: 0, to: count, by: 509) { bytes[index] = UInt8(truncatingIfNeeded: 1 + index / 509) }
        self.bytes = bytes
        // Not in the temporary directory, which may be in memory and always cached.
        self.path = "/var/tmp/apus-region-\(UUID().uuidString)"
        try Data(bytes).write(to: URL(fileURLWithPath: self.path))
        self.descriptor = open(self.path, O_RDWR | O_CLOEXEC)
    }

    deinit {
        close(self.descriptor)
        unlink(self.path)
    }

    func region(_ range: Range<Int>) -> FileRegion {
        FileRegion(owner: self, descriptor: self.descriptor, offset: Int64(range.lowerBound), count: range.count)
    }

    var isInMemory: Bool { false }

    func forEachSlice(at offset: Int64, count: Int, _ body: (ByteSlice) -> Void) {}

    func readRegion(into room: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int {
        pread(self.descriptor, room.baseAddress, room.count, off_t(offset))
    }

    func truncate(to count: Int) { ftruncate(self.descriptor, off_t(count)) }

    /// Removes the file from the page cache, if the system supports it.
    func cool() {
        fsync(self.descriptor)
        posix_fadvise(self.descriptor, 0, 0, POSIX_FADV_DONTNEED)
    }
}

/// A file in memory with a slice for each byte. Reading it like a file fails.
final class SlicedFile: RegionFile {
    private let bytes: ByteSlice

    init(_ bytes: [UInt8]) { self.bytes = ByteSlice(bytes) }

    var isInMemory: Bool { true }

    func forEachSlice(at offset: Int64, count: Int, _ body: (ByteSlice) -> Void) {
        for index in Int(offset)..<Int(offset) + count { body(self.bytes[index..<index + 1]) }
    }

    func readRegion(into room: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int { -Int(EIO) }
}
