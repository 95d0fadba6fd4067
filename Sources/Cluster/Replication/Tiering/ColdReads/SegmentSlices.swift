/// Cuts the batches of a remote segment into slices at entries of its offset index.
///
/// So a slice has only whole batches, however large they are, and all readers cut in the same places.
package struct SegmentSlices: Equatable, Sendable {
    /// Positions in the batches: 0, the start of each further slice, and the end.
    private var bounds = [0]

    /// - Parameter batchStarts: positions at which batches begin. Those that are out of order or range are ignored.
    package init(batchBytes: Int, sliceBytes: Int, batchStarts: some Sequence<Int>) {
        // A small segment is one slice, which can be requested before its index is known.
        if batchBytes > sliceBytes {
            for position in batchStarts where position < batchBytes {
                if position >= self.bounds[self.bounds.count - 1] + sliceBytes { self.bounds.append(position) }
            }
        }
        self.bounds.append(batchBytes)
    }

    /// The slice that contains `position`, and those after it.
    package func slices(from position: Int) -> [Range<Int>] {
        zip(self.bounds, self.bounds.dropFirst()).filter { $1 > position }.map { $0..<$1 }
    }
}
