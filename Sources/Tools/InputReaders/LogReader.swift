import Core
import Log
import SimulatedStorage
import System
import Wire

/// Opens a partition's folder as a node does when it starts, reads the log, closes it and opens it again.
///
/// Shape: flags 1 (bits: clean shutdown, compacted topic, checksums as they are, later recovery point), then the
/// lengths 2 each of offset index, time index, transaction index, producer snapshot, epoch checkpoint and first
/// segment, the base offset 2 of the second segment, and those files in this order; the rest is the second segment. The
/// indexes are those of the first segment.
enum LogReader {
    private static let folder = "/topic-0"
    private static let now: Timestamp = 1_700_000_000_000
    private static let readBytes = 1 << 20

    private struct Flags: OptionSet {
        var rawValue: UInt8
        static let isClean = Flags(rawValue: 1)
        static let isCompacted = Flags(rawValue: 2)
        static let hasOwnChecksums = Flags(rawValue: 4)
        static let isPartlyFlushed = Flags(rawValue: 8)
    }

    static func read(_ input: ByteSlice) {
        do {
            var reader = ByteReader(input)
            let flags = Flags(rawValue: try reader.readInteger(UInt8.self))
            var sizes: [Int] = []
            for _ in 0..<6 { sizes.append(Int(try reader.readUInt16())) }
            let secondOffset = Offset(Int64(try reader.readUInt16()))
            let fileSystem = SimulatedFileSystem()
            try fileSystem.createDirectory(self.folder)
            func write(_ size: Int, _ name: String, _ change: (ByteSlice) -> ByteSlice = { $0 }) throws {
                let content = try reader.readSlice(count: min(size, reader.remaining))
                guard !content.isEmpty else { return }
                let file = try fileSystem.open("\(self.folder)/\(name)", .createNew)
                try file.write(change(content).array, at: 0)
            }
            let areRepaired = !flags.contains(.hasOwnChecksums)
            func log(_ bytes: ByteSlice) -> ByteSlice { areRepaired ? RepairedChecksums.ofLog(bytes) : bytes }
            try write(sizes[0], SegmentFileName.name(0, .offsetIndex))
            try write(sizes[1], SegmentFileName.name(0, .timeIndex))
            try write(sizes[2], SegmentFileName.name(0, .transactionIndex))
            try write(sizes[3], SegmentFileName.name(secondOffset, .producerSnapshot)) {
                areRepaired ? RepairedChecksums.ofProducerSnapshot($0) : $0
            }
            try write(sizes[4], "leader-epoch-checkpoint")
            try write(sizes[5], SegmentFileName.name(0, .log), log)
            if secondOffset > 0 { try write(.max, SegmentFileName.name(secondOffset, .log), log) }
            try self.open(flags, recoveryPoint: flags.contains(.isPartlyFlushed) ? secondOffset : 0, fileSystem)
        } catch {
            // Refused, as it may be.
        }
    }

    private static func open(_ flags: Flags, recoveryPoint: Offset, _ fileSystem: SimulatedFileSystem) throws {
        var configuration = LogConfiguration()
        if flags.contains(.isCompacted) { configuration.cleanupPolicy = .compact }
        var origin = PartitionLog.Origin(
            folder: self.folder, configuration: configuration, recoveryPoint: recoveryPoint,
            isClean: flags.contains(.isClean))
        let cache = OpenFileCache(fileSystem: fileSystem, capacity: 100)
        let log = try PartitionLog.open(origin, cache: cache, now: self.now)
        // Open files and their cache refer to each other, which would keep the whole disk of each input in memory.
        defer { log.discardFiles() }
        // Recovery does not check what was flushed before.
        if let damage = try self.read(log), !origin.isClean {
            precondition(damage < recoveryPoint, "the recovered log ends at \(damage), before its end")
        }
        let (start, end) = (log.logStartOffset, log.logEndOffset)
        let aborted = log.abortedTransactions(from: start, to: end)
        try log.close()
        origin.isClean = true
        origin.recoveryPoint = end
        let again = try PartitionLog.open(origin, cache: cache, now: self.now)
        defer { again.discardFiles() }
        precondition(again.logEndOffset == end, "the log ends at \(end), then at \(again.logEndOffset)")
        precondition(again.abortedTransactions(from: start, to: end) == aborted, "other transactions are aborted then")
    }

    /// Reads the log as consumers and followers do; returns where it cannot be read any further, or nil at its end.
    private static func read(_ log: PartitionLog) throws -> Offset? {
        for timestamp: Timestamp in [0, self.now] { _ = try log.lookup(notOlderThan: timestamp).perform() }
        _ = try log.lookupNewest().perform()
        _ = log.abortedTransactions(from: log.logStartOffset, to: log.logEndOffset)
        _ = log.lastStableOffset(highWatermark: log.logEndOffset)
        var offset = log.logStartOffset
        while offset < log.logEndOffset {
            let read = try log.read(
                from: offset, maxBytes: self.readBytes, minOneBatch: true, endOffset: log.logEndOffset)
            // A log may end with a gap: its newest segment may be empty, and begin after the last batch.
            guard let bytes = try read.region?.contents(), !bytes.isEmpty else { return nil }
            guard let next = self.offset(after: bytes), next > offset else { return offset }
            offset = next
        }
        return nil
    }

    /// The offset after the last whole entry; nil where there is none.
    private static func offset(after bytes: ByteSlice) -> Offset? {
        var scanner = LogEntryScanner(bytes)
        var next: Offset?
        do throws(RecordError) {
            while let entry = try scanner.next() {
                switch entry {
                case .batch(let batch): next = batch.header.nextOffset
                case .legacy(let message): next = message.offset + 1
                }
            }
        } catch {
            // What comes before the damage counts.
        }
        return next
    }
}
