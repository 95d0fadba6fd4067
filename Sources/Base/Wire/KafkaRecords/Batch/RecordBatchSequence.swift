/// The complete batches of format 2 at the start of a slice.
///
/// Use it for validated bytes. `LogEntryScanner` reports why the iteration ended.
package struct RecordBatchSequence: Sequence {
    private let bytes: ByteSlice

    package init(_ bytes: ByteSlice) {
        self.bytes = bytes
    }

    package func makeIterator() -> Iterator { Iterator(scanner: LogEntryScanner(self.bytes)) }

    package struct Iterator: IteratorProtocol {
        fileprivate var scanner: LogEntryScanner

        package mutating func next() -> RecordBatchView? {
            do {
                guard case .batch(let batch) = try self.scanner.next() else { return nil }
                return batch
            } catch {
                // An invalid batch ends the sequence, as documented.
                return nil
            }
        }
    }

    /// The total length of the batches in the sequence.
    package var completeByteCount: Int {
        self.reduce(0) { $0 + $1.sizeInBytes }
    }
}
