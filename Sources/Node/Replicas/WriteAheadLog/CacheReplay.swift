import Core
import Log
import Replication
import System
import Wire

extension ClosedCache {
    /// What a partition begins with in a new store, so that this log continues it; nil for offset 0. Blocks on the disk.
    func beginning(log: Logger) -> Manifest? {
        do throws(LogError) {
            guard let start = try self.directory.storedStartOffset(of: self.folder), start > 0 else { return nil }
            var manifest = Manifest(partition: self.id)
            manifest.logStartOffset = start
            manifest.endOffset = start
            return manifest
        } catch {
            self.warn(of: error, log: log)
            return nil
        }
    }

    fileprivate func warn(of error: LogError, log: Logger) {
        log.warn(
            "cannot read the closed log of a cloud partition", ["path": LogValue(self.path), "error": LogValue(error)])
    }
}

/// Appends to the log of a takeover the records that the store lacks and that the closed caches of this broker have. The
/// takeover then uploads them like those of a write-ahead log.
struct CacheReplay: Sendable {
    let partition: Partition
    /// The leader epoch of the takeover.
    let epoch: LeaderEpoch
    /// That of the manifest.
    let storedEpoch: LeaderEpoch
    /// The oldest comes first.
    let caches: [ClosedCache]
    let time: Timestamp
    let log: Logger

    private static let readBytes = 1 << 20

    /// Blocks on the disk. Returns the caches with acknowledged records that are still missing.
    func perform() -> [(cache: ClosedCache, missing: Range<Offset>)] {
        let latestEpoch = max(self.storedEpoch, self.caches.last?.mark.epoch ?? .unknown)
        for cache in self.caches {
            let before = self.partition.localLog
            guard let end = cache.claim.replayEnd(after: before, latestEpoch: latestEpoch) else { continue }
            do throws(LogError) {
                try self.append(from: cache, after: before, upTo: end)
            } catch {
                cache.warn(of: error, log: self.log)
            }
            // A later takeover may have restarted the log.
            let after = self.partition.logEndOffset(heldIn: self.epoch)
            guard let after, after >= before.endOffset else { break }
            self.report(cache, appended: before.endOffset..<after)
        }
        let log = self.partition.localLog
        return self.caches.compactMap { cache in
            cache.claim.missing(from: log.epochs, endOffset: log.endOffset).map { (cache, $0) }
        }
    }

    /// Stops at the first batch that is damaged or does not follow the one before.
    private func append(from cache: ClosedCache, after log: LocalLog, upTo end: Offset) throws(LogError) {
        var offset = log.endOffset
        guard let start = try cache.directory.storedStartOffset(of: cache.folder), start <= offset else { return }
        let source = try cache.directory.openLog(
            cache.folder, configuration: self.partition.logConfiguration, recoveryPoint: offset,
            logStartOffset: 0, isClean: false, seed: 0, now: self.time,
            report: self.log.recoveryReporter(partition: cache.folder.name))
        defer { source.discardFiles() }
        if let own = log.epochs.epoch(before: offset), let other = source.epochs.epoch(of: offset - 1), own != other {
            return
        }
        while offset < end, let epoch = source.epochs.epoch(of: offset),
            let bytes = try source.planStoredRead(from: offset, maxBytes: Self.readBytes)?.perform().region?.contents()
        {
            let run = BatchRun(bytes, of: epoch, within: offset..<end)
            guard run.byteCount > 0,
                try self.partition.append(recovered: bytes[0..<run.byteCount], heldIn: self.epoch, time: self.time)
                    != nil
            else { return }
            offset = run.endOffset
        }
    }

    private func report(_ cache: ClosedCache, appended offsets: Range<Offset>) {
        guard !offsets.isEmpty else { return }
        // A crash leaves records that were on their way to the store.
        self.log.log(
            offsets.lowerBound < cache.mark.endOffset ? .warn : .info,
            "took records that the object store lacks from the closed log of a cloud partition",
            [
                "partition": LogValue(self.partition.topicPartition), "first": LogValue(offsets.lowerBound),
                "last": LogValue(offsets.upperBound - 1), "path": LogValue(cache.path),
            ])
    }
}
