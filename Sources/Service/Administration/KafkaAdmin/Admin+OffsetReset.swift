package import Client
package import Core

/// The new offset of a group in one partition.
package struct PlannedOffset: Hashable, Sendable {
    /// Where the offsets of a group move to.
    package enum Target: Hashable, Sendable {
        case earliest
        case latest
        case offset(Offset)
        /// This many records after the committed offset, or before it if negative.
        case shift(Int64)
        /// The first record with this timestamp or a later one, or the end if there is none.
        case timestamp(Timestamp)

        /// The new offset of a partition, between its earliest and latest offset. Without a committed offset, shifts start
        /// from the end.
        package func offset(current: Offset?, in bounds: ClosedRange<Offset>, atTime found: Offset?) -> Offset {
            let wanted: Offset
            switch self {
            case .earliest: wanted = bounds.lowerBound
            case .latest: wanted = bounds.upperBound
            case .offset(let offset): wanted = offset
            case .shift(let count): wanted = Offset((current ?? bounds.upperBound).rawValue.addingClamped(count))
            case .timestamp: wanted = found.flatMap { $0 >= 0 ? $0 : nil } ?? bounds.upperBound
            }
            return min(max(wanted, bounds.lowerBound), bounds.upperBound)
        }
    }

    package var partition: TopicPartition
    package var committed: Offset?
    package var new: Offset
    /// The latest offset of the partition.
    package var end: Offset
}

extension Admin {
    /// Computes the offsets of a reset, and changes nothing.
    ///
    /// - Parameter committed: the current offsets of the group.
    package func planReset(
        of partitions: [TopicPartition], to target: PlannedOffset.Target, committed: [TopicPartition: Offset]
    ) async throws(ClientError) -> [PlannedOffset] {
        func positions(_ position: StartPosition) -> [TopicPartition: StartPosition] {
            Dictionary(partitions.map { ($0, position) }) { $1 }
        }
        let begins = try await self.listOffsets(positions(.earliest))
        let ends = try await self.listOffsets(positions(.latest))
        var times: [TopicPartition: ListedOffset] = [:]
        if case .timestamp(let time) = target { times = try await self.listOffsets(positions(.timestamp(time))) }
        return partitions.compactMap { partition in
            guard let begin = begins[partition]?.offset, let end = ends[partition]?.offset, begin <= end else {
                return nil
            }
            let current = committed[partition].flatMap { $0 >= 0 ? $0 : nil }
            let new = target.offset(current: current, in: begin...end, atTime: times[partition]?.offset)
            return PlannedOffset(partition: partition, committed: current, new: new, end: end)
        }
    }
}
