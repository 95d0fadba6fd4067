import ApusCore
import EventLoop
import Groups
import Lag
import Replicas
import Serving

/// The lag of a group in a partition.
struct GroupLag: Equatable, Sendable {
    var position: GroupPosition
    /// The high watermark minus the committed offset.
    var records: Int64
}

/// The current state of all groups that this broker coordinates, for the metrics.
///
/// It is collected when the metrics are read, so it costs nothing otherwise, and after a change of the coordinator exactly
/// one broker reports a group.
final class GroupCensus: Sendable {
    struct Reading: Sendable {
        var figures = GroupFigures()
        var lags: [GroupLag] = []
        /// Offsets beyond the limit, and offsets of partitions whose leader did not respond.
        var omittedLagCount: Int { self.figures.offsetCount - self.lags.count }
    }

    private let clock: NodeClock
    private let shards: CoordinatorShards<GroupCoordinator>
    private let ends: PartitionEnds
    private let recent = RecentValue<Reading>(age: .seconds(5))

    /// The maximum number of lags. More series would make the metrics large and slow to scrape.
    private static let lagCountMax = 20_000
    /// How long the reader waits for the event loops, and then for other brokers.
    private static let patience = Interval.seconds(1)

    init(shards: CoordinatorShards<GroupCoordinator>, ends: PartitionEnds, clock: NodeClock) {
        self.clock = clock
        self.shards = shards
        self.ends = ends
    }

    /// The state of at most five seconds ago, so that a scrape waits only once. Waits for event loops and other brokers,
    /// so it must not be called on an event loop.
    var current: Reading { self.recent.value(now: self.clock.monotonic) { self.read() } }

    /// Closes the connections to other brokers.
    func stop() { self.ends.stop() }

    private func read() -> Reading {
        let partitions = self.shards.activePartitions
        let awaited = AwaitedValues<(figures: GroupFigures, positions: [GroupPosition])>(count: partitions.count)
        for partition in partitions {
            self.shards.read(partition) { coordinator in
                let positions = coordinator?.positions(countMax: Self.lagCountMax) ?? []
                awaited.add((coordinator?.figures ?? GroupFigures(), positions))
            }
        }
        var reading = Reading()
        var positions: [GroupPosition] = []
        for value in awaited.wait(atMost: Self.patience) {
            reading.figures += value.figures
            if positions.count + value.positions.count <= Self.lagCountMax { positions += value.positions }
        }
        let ends = self.ends.highWatermarks(of: Set(positions.map(\.partition)), patience: Self.patience)
        reading.lags = positions.compactMap { position in
            guard let end = ends[position.partition] else { return nil }
            return GroupLag(position: position, records: PartitionLag.records(from: position.offset, to: end))
        }
        return reading
    }
}
