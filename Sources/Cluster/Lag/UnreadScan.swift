package import ApusCore
package import KafkaPrimitives
import KafkaRecords

/// Finds the first batch that a consumer would receive, from the headers of stored batches.
package enum UnreadScan {
    /// An aborted transaction, from its first record to its marker.
    package struct Aborted: Sendable {
        var producerID: ProducerID
        var firstOffset: Offset
        var lastOffset: Offset

        package init(producerID: ProducerID, firstOffset: Offset, lastOffset: Offset) {
            self.producerID = producerID
            self.firstOffset = firstOffset
            self.lastOffset = lastOffset
        }
    }

    package enum Step: Equatable, Sendable {
        case found(UnreadLog.First)
        /// The batches were all markers, aborted or empty. The scan continues at this offset.
        case skipped(upTo: Offset)
    }

    /// - Parameter bytes: stored batches. The last one may be incomplete.
    package static func step(_ bytes: ByteSlice, aborted: [Aborted]) -> Step {
        var position = 0
        var next: Offset?
        while bytes.count - position >= RecordBatchHeader.size {
            let header = withExtendedLifetime(bytes) {
                RecordBatchHeader(reading: bytes.pointer + position)
            }
            // Older formats have no transactions.
            guard header.magic == RecordBatchHeader.currentMagic, header.sizeInBytes >= RecordBatchHeader.size else {
                return .found(.data(.none))
            }
            if !header.isControl, header.recordCount > 0, !Self.isAborted(header, aborted) {
                let hasFirstTime = header.timestampType == .createTime && !header.hasDeleteHorizon
                return .found(.data(hasFirstTime ? header.baseTimestamp : header.maxTimestamp))
            }
            next = header.nextOffset
            position += header.sizeInBytes
        }
        return next.map { .skipped(upTo: $0) } ?? .found(.unknown)
    }

    private static func isAborted(_ header: RecordBatchHeader, _ aborted: [Aborted]) -> Bool {
        header.isTransactional
            && aborted.contains {
                $0.producerID == header.producerID && $0.firstOffset <= header.lastOffset
                    && header.baseOffset <= $0.lastOffset
            }
    }
}
