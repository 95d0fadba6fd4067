import Core
import Raft
import Wire

/// The batches of a fetch response that can be appended: complete and without gaps, in ascending epochs.
///
/// Checksums are verified by the log.
struct FetchedBatches {
    /// The batches, combined by epoch.
    private(set) var runs: [RaftNode.AppendedRun] = []
    /// The size of the batches in bytes.
    private(set) var byteCount = 0

    /// Decodes batches until one does not follow its predecessor or has an epoch outside `epochs`.
    init(_ bytes: ByteSlice, epochs: ClosedRange<LeaderEpoch>) {
        var scanner = LogEntryScanner(bytes)
        while let header = Self.next(&scanner) {
            let last = self.runs.last
            guard epochs.contains(header.leaderEpoch), header.leaderEpoch >= last?.epoch ?? 0,
                header.baseOffset == last?.endOffset ?? header.baseOffset, header.lastOffset >= header.baseOffset,
                header.lastOffset.rawValue < .max
            else { return }
            if let last, last.epoch == header.leaderEpoch {
                self.runs[self.runs.count - 1].endOffset = header.nextOffset
            } else {
                self.runs.append(
                    RaftNode.AppendedRun(
                        epoch: header.leaderEpoch, baseOffset: header.baseOffset, endOffset: header.nextOffset))
            }
            self.byteCount = scanner.position
        }
    }

    /// The offsets of the batches; nil if there are none.
    var range: Range<Offset>? {
        guard let first = self.runs.first, let last = self.runs.last else { return nil }
        return first.baseOffset..<last.endOffset
    }

    private static func next(_ scanner: inout LogEntryScanner) -> RecordBatchHeader? {
        do {
            guard case .batch(let batch)? = try scanner.next() else { return nil }
            return batch.header
        } catch {
            // The batches before the corrupt one are valid. The next fetch requests the rest again.
            return nil
        }
    }
}
