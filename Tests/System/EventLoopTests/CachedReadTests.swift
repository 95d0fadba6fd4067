import CSystem
import Glibc
import Testing

@Suite("A read that must not wait for the disk")
struct CachedReadTests {
    /// Like overlayfs, tmpfs does not know `RWF_NOWAIT`. A hole in a file is a page that is not in the cache.
    @Test("reads only cached pages where the flag is unknown", .enabled(if: access("/dev/shm", W_OK) == 0))
    func withoutFlag() throws {
        let path = "/dev/shm/apus-cached-read-\(getpid())"
        let file = open(path, O_RDWR | O_CREAT, 0o600)
        try #require(file >= 0)
        defer { close(file) }
        unlink(path)
        var bytes = [UInt8](repeating: 7, count: 4 << 20)
        #expect(write(file, bytes, 2 << 20) == 2 << 20)
        #expect(ftruncate(file, 64 << 20) == 0)
        let reads: [(offset: Int64, count: Int)] = [(5, (2 << 20) - 5), (5, 4 << 20), (32 << 20, 1), (64 << 20, 1)]
        let results = reads.map { apus_pread_nowait(file, &bytes, $0.count, $0.offset) }
        #expect(results == [(2 << 20) - 5, -Int(EAGAIN), -Int(EAGAIN), 0])
    }
}
