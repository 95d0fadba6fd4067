package import Core

/// One leader epoch of a partition. It has one writer.
package struct LeaderTerm: Hashable, Comparable, Sendable {
    package var partition: TopicIDPartition
    package var epoch: LeaderEpoch

    package init(_ partition: TopicIDPartition, epoch: LeaderEpoch) {
        self.partition = partition
        self.epoch = epoch
    }

    package static func < (left: Self, right: Self) -> Bool {
        (left.partition, left.epoch) < (right.partition, right.epoch)
    }
}

/// Consecutive whole batches of one term.
package struct WriteAheadRange: Equatable, Sendable {
    package var term: LeaderTerm
    package var offsets: Range<Offset>
    /// The size of the batches, or more.
    package var byteCount: Int

    package init(_ term: LeaderTerm, _ offsets: Range<Offset>, byteCount: Int) {
        self.term = term
        self.offsets = offsets
        self.byteCount = byteCount
    }
}

/// The rule for chunks whose writer no longer leads their partition.
package enum WriteAheadGarbage {
    /// Whether no successor needs a chunk of `term` that ends at `endOffset`.
    ///
    /// - Parameter manifest: the leader epoch and the end offset of a trusted manifest of the partition.
    package static func isGarbage(
        _ term: LeaderTerm, endOffset: Offset, after manifest: (epoch: LeaderEpoch, endOffset: Offset)
    ) -> Bool {
        manifest.epoch > term.epoch || (manifest.epoch == term.epoch && manifest.endOffset >= endOffset)
    }

    /// Whether a topic that an image lacks was deleted. An image that is older than the writer's may not have it yet.
    package static func isDeleted(missingAt imageOffset: Offset, writtenAt writerOffset: Offset) -> Bool {
        imageOffset >= writerOffset
    }
}
