import Core
import System
import Wire

/// An offset index or time index, compared with its segment.
///
/// Layout of an entry: relative offset 4, position 4; or timestamp 8, relative offset 4.
struct IndexDump {
    private let file: StoredFile
    private let fileSystem: PosixFileSystem
    private let isTime: Bool
    private let entrySize: Int

    init(_ file: StoredFile, _ fileSystem: PosixFileSystem) {
        self.file = file
        self.fileSystem = fileSystem
        self.isTime = file.kind == .timeIndex
        self.entrySize = self.isTime ? 12 : 8
    }

    func run(_ report: inout DumpReport) throws(FileSystemError) {
        let content = try self.fileSystem.wholeContents(of: self.file.path)
        let outline = try self.outline(&report)
        // The index of an active segment is preallocated and ends with zeros.
        let used = content.count - content.withUnsafeBytes { $0.reversed().prefix { $0 == 0 }.count }
        let count = (used + self.entrySize - 1) / self.entrySize
        if content.count % self.entrySize != 0 {
            report.problem("\(content.count) bytes are not a multiple of the entry size \(self.entrySize)")
        }
        var reader = ByteReader(content)
        do throws(DecodeError) {
            if self.isTime {
                try self.times(&reader, count, outline, &report)
            } else {
                try self.offsets(&reader, count, outline, &report)
            }
        } catch {
            report.problem(at: Int64(reader.position), "the last entry is incomplete")
        }
        let unused = content.count - count * self.entrySize
        if unused > 0 { report.line("unused", [.number("bytes", unused)]) }
    }

    /// The batches of the segment, or nil if it does not exist, which is reported as a problem.
    private func outline(_ report: inout DumpReport) throws(FileSystemError) -> BatchPositions? {
        guard let path = self.file.segmentPath, try self.fileSystem.attributes(path) != nil else {
            report.problem("the segment of the index does not exist")
            return nil
        }
        return try BatchPositions(try self.fileSystem.open(path, .readOnly))
    }

    private func offsets(
        _ reader: inout ByteReader, _ count: Int, _ outline: BatchPositions?, _ report: inout DumpReport
    ) throws(DecodeError) {
        var previous: (offset: Offset, target: Int32)?
        for _ in 0..<count {
            let position = Int64(reader.position)
            let offset = (self.file.offset ?? 0) + Int64(try reader.readInt32())
            let target = try reader.readInt32()
            report.row("offsetIndexEntry", [.number("offset", offset), .number("position", target)])
            if let previous, offset <= previous.offset || target <= previous.target {
                report.problem(at: position, "offset \(offset) at \(target) is not in ascending order")
            }
            previous = (offset, target)
            guard let outline else { continue }
            if let batch = outline.batch(at: Int64(target)) {
                if batch.lastOffset != offset {
                    report.problem(
                        at: position,
                        "offset \(offset) points to \(target), where the batch with offsets "
                            + "\(batch.baseOffset) to \(batch.lastOffset) begins")
                }
            } else {
                report.problem(
                    at: position,
                    "offset \(offset) points to \(target), where no batch begins (the segment's batches end "
                        + "at \(outline.endPosition))")
            }
        }
    }

    private func times(
        _ reader: inout ByteReader, _ count: Int, _ outline: BatchPositions?, _ report: inout DumpReport
    ) throws(DecodeError) {
        var previous: (time: Timestamp, offset: Offset)?
        var batches = outline?.batches[...] ?? []
        // The largest timestamp of the batches up to the entry's offset.
        var latest = Timestamp.none
        for _ in 0..<count {
            let position = Int64(reader.position)
            let time = Timestamp(try reader.readInt64())
            let offset = (self.file.offset ?? 0) + Int64(try reader.readInt32())
            report.row("timeIndexEntry", [.time("timestamp", title: "time", time), .number("offset", offset)])
            if let previous, time <= previous.time || offset < previous.offset {
                report.problem(at: position, "time \(time) at offset \(offset) is not in ascending order")
            }
            previous = (time, offset)
            while let batch = batches.first, batch.lastOffset <= offset {
                latest = max(latest, batch.maxTimestamp)
                batches.removeFirst()
            }
            if latest > time {
                report.problem(
                    at: position, "a record up to offset \(offset) has time \(latest), later than the entry's \(time)")
            }
            // Without compaction, the entry refers to exactly this batch. Compaction may have removed it.
            let within = batches.first.flatMap { $0.baseOffset <= offset ? $0 : nil }
            if outline != nil, max(latest, within?.maxTimestamp ?? .none) < time {
                report.problem(at: position, "no record up to offset \(offset) has the time \(time) or a later one")
            }
        }
    }
}
