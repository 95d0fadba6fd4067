import Glibc
import System
import Testing

@Suite("The page cache of a file system")
struct ResidencyTests {
    /// In tmpfs, a hole in a file is a page that is not in the cache.
    @Test("written bytes are cached, and others are not", .enabled(if: access("/dev/shm", W_OK) == 0))
    func holes() throws {
        let (fileSystem, path) = (PosixFileSystem(), "/dev/shm/apus-residency-\(getpid())")
        let file = try fileSystem.open(path, .createOrTruncate)
        try fileSystem.remove(path)
        try file.write([1], at: 0)
        try file.truncate(to: 64 << 20)
        #expect([0, 32 << 20].map { file.isCached(at: $0, count: 1) } == [true, false])
        // The block that two direct writes share may be in the middle of a range.
        try file.write([1], at: 32 << 20)
        #expect(!file.isCached(at: (32 << 20) - (1 << 19), count: 1 << 20))
    }
}
