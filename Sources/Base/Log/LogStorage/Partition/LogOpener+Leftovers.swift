import Core
import System

/// Completes or reverts interrupted compactions.
///
/// Compaction writes segments as `.cleaned`, renames them to `.swap` when they are complete and durable, deletes the
/// segments that they replace from the first one on, and removes the suffix. The existing files show how far it had come.
extension LogOpener {
    /// Leaves no `.cleaned` or `.swap` file. Returns whether there was one.
    func finishCompaction(_ entries: [Entry]) throws(LogError) -> Bool {
        var cleaned: [(offset: Offset, name: String)] = []
        var swaps: [Offset: [Entry]] = [:]
        var bases: Set<Offset> = []
        for entry in entries {
            if case .cleaned(let offset) = entry.meaning { cleaned.append((offset, entry.name)) }
            if case .swap(let offset, _) = entry.meaning { swaps[offset, default: []].append(entry) }
            if case .numbered(let offset, .log) = entry.meaning { bases.insert(offset) }
        }
        guard !cleaned.isEmpty || !swaps.isEmpty else { return false }
        for (base, files) in swaps.sorted(by: { $0.key < $1.key }) {
            // While the first old segment exists, all do, and the compaction can be reverted.
            let canRevert = bases.contains(base)
            let log = files.first { $0.meaning == .swap(base, .log) }
            let indexes = files.map(\.name).filter { $0 != log?.name }
            if canRevert, log?.size == 0 || cleaned.contains(where: { $0.offset <= base }) {
                try self.remove(indexes + [log?.name].compactMap(\.self), cause: Self.interrupted)
                continue
            }
            guard let log else {
                // The log file has its final name. Its indexes are rebuilt, because nothing proves that these belong to it.
                let offsetIndex = entries.filter { $0.meaning == .numbered(base, .offsetIndex) }.map(\.name)
                try self.remove(offsetIndex + indexes, cause: Self.interrupted)
                continue
            }
            do throws(LogError) {
                let end = try self.checkedEnd(of: log, base: base)
                // Kafka splits a segment into several, which can only be completed together.
                let limit = swaps.keys.filter { $0 > base }.min()
                if try self.isOldSegment(at: base, longerThan: end, upTo: limit, entries) {
                    try self.remove(indexes + [log.name], cause: Self.interrupted)
                    continue
                }
                try self.removeReplaced(by: log, base: base, end: end, activeBase: bases.max(), entries)
            } catch {
                guard canRevert, error.code == .corruptBatch else { throw error }
                try self.remove(indexes, cause: Self.interrupted)
                self.origin.report(RecoveryNotice(.setsEntryAside, [log.name], cause: error.message))
                try self.setAside(log.name)
                continue
            }
            // A transaction index that is still `.cleaned` is missing here, so the indexes are rebuilt.
            let isComplete = !cleaned.contains { $0.offset == base }
            if !isComplete { try self.remove(indexes, cause: Self.interrupted) }
            try LogError.storage { () throws(FileSystemError) in
                for name in [log.name] + (isComplete ? indexes : []) {
                    let path = "\(self.folder)/\(name)"
                    try self.fileSystem.rename(path, to: String(path.dropLast(SegmentFileName.swapSuffix.count)))
                }
            }
        }
        // These go last, because they prove that the `.swap` files are incomplete.
        try self.remove(cleaned.map(\.name), cause: Self.interrupted)
        return true
    }

    private static let interrupted = "they belong to a compaction that was interrupted"

    /// Whether an intact segment at `base` ends after `end`, and not after `limit`. It may then be the result of a later
    /// compaction, and the `.swap` file left from an older copy of the directory.
    private func isOldSegment(at base: Offset, longerThan end: Offset, upTo limit: Offset?, _ entries: [Entry])
        throws(LogError) -> Bool
    {
        guard let old = entries.first(where: { $0.meaning == .numbered(base, .log) }) else { return false }
        do throws(LogError) {
            let oldEnd = try self.checkedEnd(of: old, base: base)
            return oldEnd > end && oldEnd <= limit ?? oldEnd
        } catch {
            guard error.code == .corruptBatch else { throw error }
            return false
        }
    }

    /// Deletes the segments that a `.swap` segment replaces. Throws `corruptBatch` without any change if it is damaged.
    private func removeReplaced(
        by swap: Entry, base: Offset, end: Offset, activeBase: Offset?, _ entries: [Entry]
    ) throws(LogError) {
        // No checksum covers the offsets. Compaction never replaces the active segment.
        if let activeBase, activeBase >= base, activeBase < end {
            throw LogError(
                .corruptBatch,
                "\(self.folder)/\(swap.name) ends at offset \(end), after the start of the active segment")
        }
        let replaced = entries.filter { entry in
            guard case .numbered(let offset, let kind) = entry.meaning, kind != .producerSnapshot else { return false }
            return offset == base || offset > base && offset < end
        }
        try self.remove(replaced.map(\.name), cause: "the compacted segment \(swap.name) replaces them")
    }

    /// The offset after the last batch of a file. Throws `corruptBatch` unless all its batches are valid and in order.
    private func checkedEnd(of entry: Entry, base: Offset) throws(LogError) -> Offset {
        let file = try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.open("\(self.folder)/\(entry.name)", .readOnly)
        }
        do throws(LogError) {
            return try Self.checkedEnd(of: file, size: Int(entry.size ?? 0), base: base)
        } catch {
            // A read can return wrong data from a correct file.
            return try Self.checkedEnd(of: file, size: Int(entry.size ?? 0), base: base)
        }
    }

    private static func checkedEnd(of file: OpenFile, size: Int, base: Offset) throws(LogError) -> Offset {
        var cursor = StoredBatchCursor(file: file, from: 0, to: size)
        var end = base
        do throws(LogError) {
            while let batch = try cursor.next() {
                guard batch.baseOffset >= end, batch.lastOffset.rawValue < .max, try batch.hasValidChecksum(in: file)
                else { throw LogError(.corruptBatch, "wrong offset or checksum at position \(batch.position)") }
                end = batch.lastOffset + 1
            }
        } catch {
            guard error.code == .corruptBatch else { throw error }
            throw LogError(.corruptBatch, "\(file.path) is damaged: \(error.message)")
        }
        return end
    }
}
