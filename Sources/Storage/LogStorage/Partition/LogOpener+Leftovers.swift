import ApusCore
import FileSystem

/// Completes or reverts interrupted compactions.
///
/// Compaction writes segments as `.cleaned`, renames them to `.swap` when they are complete and durable, deletes the
/// segments that they replace, and removes the suffix. The existing files show how far it had come.
extension LogOpener {
    /// Completes or reverts interrupted work, and returns the sizes of the remaining files.
    func tidiedFiles() throws(LogError) -> [String: Int64] {
        let names = try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.list(self.folder).filter { !$0.isDirectory }.map(\.name)
        }
        let cleaned = names.compactMap { Self.offset(of: $0, without: SegmentFileName.cleanedSuffix) }.min()
        var swapped: [Offset] = []
        for name in names {
            if name.hasSuffix(SegmentFileName.deletedSuffix) || name.hasSuffix(SegmentFileName.cleanedSuffix)
                || name.hasSuffix(".tmp")
            {
                try self.remove(name)
            } else if let offset = Self.offset(of: name, without: SegmentFileName.swapSuffix) {
                // Files are renamed in descending order of offsets. Files up to the last `.cleaned` one were not
                // renamed yet.
                if let cleaned, offset >= cleaned {
                    try self.remove(name)
                } else if name.hasSuffix(".log" + SegmentFileName.swapSuffix) {
                    swapped.append(offset)
                }
            }
        }
        for offset in swapped { try self.removeReplaced(by: offset) }
        return try self.sizesAfterSwap()
    }

    /// The offset in the name of a segment's file with an additional suffix.
    private static func offset(of name: String, without suffix: String) -> Offset? {
        guard name.hasSuffix(suffix) else { return nil }
        return SegmentFileName.parse(String(name.dropLast(suffix.count)))?.offset
    }

    private func remove(_ name: String) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.removeIfPresent("\(self.folder)/\(name)")
        }
    }

    /// Deletes the segments that a `.swap` segment replaces.
    private func removeReplaced(by base: Offset) throws(LogError) {
        let file = try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.open(
                "\(self.folder)/\(SegmentFileName.name(base, .log))\(SegmentFileName.swapSuffix)", .readOnly)
        }
        let size = try LogError.storage { () throws(FileSystemError) in try file.size() }
        var cursor = StoredBatchCursor(file: file, from: 0, to: Int(size))
        var end = base
        while let batch = try cursor.next() { end = batch.lastOffset + 1 }
        let names = try LogError.storage { () throws(FileSystemError) in try self.fileSystem.list(self.folder) }
        // No checksum covers the offsets. Compaction never replaces the active segment.
        let active = names.compactMap { SegmentFileName.parse($0.name) }.filter { $0.kind == .log }.map(\.offset).max()
        if let active, active > base, active < end {
            throw LogError(.corruptFile, "\(file.path) ends at offset \(end), after the start of the active segment")
        }
        for name in names.map(\.name) {
            guard let replaced = SegmentFileName.parse(name), replaced.kind != .producerSnapshot,
                replaced.offset == base || replaced.offset > base && replaced.offset < end
            else { continue }
            try self.remove(name)
        }
    }

    /// Renames `.swap` files to their final names, and returns all files.
    private func sizesAfterSwap() throws(LogError) -> [String: Int64] {
        try LogError.storage { () throws(FileSystemError) in
            var sizes: [String: Int64] = [:]
            for entry in try self.fileSystem.list(self.folder) where !entry.isDirectory {
                var name = entry.name
                if name.hasSuffix(SegmentFileName.swapSuffix) {
                    name = String(name.dropLast(SegmentFileName.swapSuffix.count))
                    try self.fileSystem.rename("\(self.folder)/\(entry.name)", to: "\(self.folder)/\(name)")
                }
                sizes[name] = try self.fileSystem.attributes("\(self.folder)/\(name)")?.size ?? 0
            }
            return sizes
        }
    }
}
