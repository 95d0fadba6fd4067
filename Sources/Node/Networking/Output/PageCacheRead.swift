import CSystem
import EventLoop
import Glibc
import KafkaPrimitives

/// Reads files on a loop without blocking on the disk. Regions that are not in the page cache are reported and read by
/// another thread.
enum PageCacheRead {
    /// The number of bytes that another thread reads at once for a connection. It requests readahead for twice as many.
    static let coldBytesMax = 1024 * 1024

    enum Result {
        case complete
        case cold
        case failed(CloseReason)
    }

    /// Reads `region` into `target`.
    static func read(_ region: FileRegion, into target: UnsafeMutableRawPointer, isWarm: Bool) -> Result {
        guard region.descriptor >= 0 else { return self.readMemory(region, into: target, isWarm: isWarm) }
        if !isWarm {
            let count = apus_pread_nowait(region.descriptor, target, region.count, region.offset)
            if count == region.count { return .complete }
            // Otherwise the file is too short or has an error. The normal read below determines which.
            if count == -Int(EAGAIN) || count > 0 { return .cold }
        }
        var done = 0
        while done < region.count {
            let count = apus_pread(
                region.descriptor, target + done, region.count - done, region.offset + Int64(done))
            if count < 0 { return .failed(.failed(SystemError(number: Int32(-count), operation: "pread"))) }
            if count == 0 { return .failed(.fileTruncated) }
            done += count
        }
        return .complete
    }

    /// The same for a simulated file system, which has no file descriptors.
    private static func readMemory(
        _ region: FileRegion, into target: UnsafeMutableRawPointer, isWarm: Bool
    ) -> Result {
        guard let file = region.owner as? any RegionFile else {
            return .failed(.failed(SystemError(number: EBADF, operation: "pread")))
        }
        if !isWarm, !file.isResident(at: region.offset) { return .cold }
        let room = UnsafeMutableRawBufferPointer(start: target, count: region.count)
        let count = file.readRegion(into: room, at: region.offset)
        if count < 0 { return .failed(.failed(SystemError(number: Int32(-count), operation: "pread"))) }
        return count == region.count ? .complete : .failed(.fileTruncated)
    }

    /// Whether the first and the last byte of `region` are in the page cache. False if this cannot be determined.
    static func isResident(_ region: FileRegion) -> Bool {
        guard region.descriptor >= 0 else {
            return (region.owner as? any RegionFile)?.isResident(at: region.offset) ?? true
        }
        var byte: UInt8 = 0
        for offset in [region.offset, region.offset + Int64(region.count) - 1]
        where apus_pread_nowait(region.descriptor, &byte, 1, offset) == -Int(EAGAIN) {
            return false
        }
        return true
    }

    /// Reads the start of `region` into the page cache and requests readahead. Blocks on the disk.
    ///
    /// - Returns: the number of bytes that are now in the page cache; 0 if the file cannot be read, which the next send
    ///   will report.
    static func warm(_ region: FileRegion) -> Int {
        let wanted = min(region.count, Self.coldBytesMax)
        guard region.descriptor >= 0 else { return wanted }
        _ = apus_read_ahead(region.descriptor, region.offset, min(region.count, 2 * Self.coldBytesMax))
        return withUnsafeTemporaryAllocation(byteCount: 64 * 1024, alignment: 4096) { buffer in
            guard let base = buffer.baseAddress else { return 0 }
            var done = 0
            while done < wanted {
                let size = min(buffer.count, wanted - done)
                let count = apus_pread(region.descriptor, base, size, region.offset + Int64(done))
                guard count > 0 else { break }
                done += count
            }
            return done
        }
    }
}
