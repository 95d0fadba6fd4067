import Core
import Glibc
package import Log
import Synchronization
import System

/// Tells whether the volume of a log directory has room beyond its `DiskReserve`. Thread-safe.
///
/// No loop may ask the file system. So the free space is the last measurement, less the bytes that were taken since it began.
/// Everything has room until `watch` is called, and while the volume cannot be measured or has no size.
final class DiskSpace: Sendable {
    private struct Watch: Sendable {
        let fileSystem: FileSystemPort
        let path: String
        let pool: BlockingPool
        let log: Logger
        var isRefusing = false
    }

    private let watch = Mutex<Watch?>(nil)
    private let volumeBytes = Atomic<Int64>(0)
    /// All bytes that were ever taken, and the values of that sum at which the volume is full and must be measured again.
    private let taken = Atomic<Int64>(0)
    private let fullAt = Atomic<Int64>(0)
    private let measureAt = Atomic<Int64>(.max)
    private let isMeasuring = Atomic(false)

    /// How often `measureSoon` must be called, to notice deletions and the files of others.
    static let measuringInterval = Interval.seconds(1)
    /// The volume is also measured whenever this part of its reserve was taken, because other directories may share it.
    private static let measurementsPerReserve: Int64 = 16

    /// Measures the volume now, which blocks on the disk, and later on `pool`.
    func watch(_ directory: LogDirectory, on pool: BlockingPool, log: Logger) {
        self.watch.withLock { $0 = Watch(fileSystem: directory.fileSystem, path: directory.path, pool: pool, log: log) }
        self.measure()
    }

    /// Takes no lock.
    func hasRoom(for use: DiskReserve.Use) -> Bool {
        let volumeBytes = self.volumeBytes.load(ordering: .acquiring)
        let free = self.fullAt.load(ordering: .relaxed) - self.taken.load(ordering: .relaxed)
        return volumeBytes == 0 || free > DiskReserve(volumeBytes: volumeBytes).floor(for: use)
    }

    /// Whether the bin must make room, so that no record is refused. Takes no lock.
    var isFilling: Bool {
        let volumeBytes = self.volumeBytes.load(ordering: .acquiring)
        let free = self.fullAt.load(ordering: .relaxed) - self.taken.load(ordering: .relaxed)
        return volumeBytes > 0 && free < max(volumeBytes / 20, DiskReserve(volumeBytes: volumeBytes).byteCount * 2)
    }

    /// Counts bytes that are about to be written.
    func take(_ byteCount: Int) {
        let taken = self.taken.add(Int64(byteCount), ordering: .relaxed).newValue
        if taken > self.measureAt.load(ordering: .relaxed) { self.measureSoon() }
    }

    /// Counts the next step of a copy. Throws the error of a full disk if it has no room.
    func takeStep(of byteCount: Int, for use: DiskReserve.Use) throws(LogError) {
        guard self.hasRoom(for: use) else {
            let path = self.watch.withLock { $0?.path } ?? ""
            throw LogError(
                .storage, "the disk of \(path) has only its reserve left; free some space",
                cause: FileSystemError(.write, errno: ENOSPC, path: path))
        }
        self.take(byteCount)
    }

    /// Begins a measurement unless one is in progress, so that a hung disk takes only one thread.
    func measureSoon() {
        guard let pool = self.watch.withLock({ $0?.pool }), !self.isMeasuring.exchange(true, ordering: .acquiring)
        else { return }
        pool.enqueue {
            self.measure()
            self.isMeasuring.store(false, ordering: .releasing)
        }
    }

    private func measure() {
        guard let watch = self.watch.withLock({ $0 }) else { return }
        let taken = self.taken.load(ordering: .relaxed)
        let volume: FileSystemPort.Volume
        do {
            volume = try watch.fileSystem.volume(of: watch.path)
        } catch {
            // The logs find out what is wrong with the disk.
            return self.volumeBytes.store(0, ordering: .releasing)
        }
        let reserve = DiskReserve(volumeBytes: volume.total)
        self.fullAt.store(taken + volume.usable, ordering: .relaxed)
        self.volumeBytes.store(volume.total, ordering: .releasing)
        self.measureAt.store(taken + reserve.byteCount / Self.measurementsPerReserve, ordering: .relaxed)
        let isRefusing = !self.hasRoom(for: .records)
        guard isRefusing != watch.isRefusing else { return }
        self.watch.withLock { $0?.isRefusing = isRefusing }
        watch.log.log(
            isRefusing ? .warn : .info,
            isRefusing
                ? "refusing records, because the disk is nearly full; delete topics, lower retention or enlarge the disk"
                : "accepting records again, because the disk has room",
            [
                "directory": LogValue(watch.path), "free": LogValue(volume.usable),
                "needed": LogValue(reserve.floor(for: .records)),
            ])
    }
}

extension Partition {
    /// What the copies of this replica's records count as: those of a follower, a move, a compaction or a takeover.
    var useOfCopies: DiskReserve.Use { self.isInternal ? .internalCopies : .copies }

    /// Throws the error of a full disk if copies of records would take its reserve. Does not block.
    package func requireRoomForCopies() throws(LogError) {
        try self.writer?.space.takeStep(of: 0, for: self.useOfCopies)
    }
}
