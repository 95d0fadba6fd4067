package import Coordination
import Core
import Metadata
import Replicas
import Serving
import Synchronization
import System

/// Asks the leaders how many records are unread at some positions. A position is missing if its leader does not tell.
package typealias LagQuery = @Sendable ([GroupPosition]) async -> [GroupPosition: Int64]

/// The lag of a group in a partition.
struct GroupLag: Equatable, Sendable {
    var position: GroupPosition
    var records: Int64
}

/// The current state of all groups and share partitions that this broker coordinates, for the metrics.
///
/// It is collected when the metrics are read, so it costs nothing otherwise, and after a change of the coordinator exactly
/// one broker reports a group.
final class GroupCensus: Sendable {
    struct Reading: Sendable {
        var figures = GroupFigures()
        var lags: [GroupLag] = []
        /// The share partitions with a start offset, and the partitions with neither an owner nor a commit.
        var startCount = 0
        /// Offsets beyond the limit, and offsets of partitions whose leader did not respond.
        var omittedLagCount: Int { self.figures.offsetCount + self.startCount - self.lags.count }
    }

    /// A committed offset, or the start offset of a share group with the number of finished offsets from there on.
    private typealias Place = (position: GroupPosition, finishedCount: Int32?)

    private struct LagSource {
        var query: LagQuery?
    }

    private let lagSource = Mutex(LagSource())
    private let clock: NodeClock
    private let metadata: PublishedMetadata
    private let shards: CoordinatorShards<GroupCoordinator>
    private let shares: CoordinatorShards<ShareCoordinator>
    private let ends: PartitionEnds
    private let recent = RecentValue<Reading>(age: .seconds(5))

    /// The maximum number of lags. More series would make the metrics large and slow to scrape.
    private static let lagCountMax = 20_000
    /// How long the reader waits for the event loops, and then for other brokers.
    private static let patience = Interval.seconds(1)

    init(
        shards: CoordinatorShards<GroupCoordinator>, shares: CoordinatorShards<ShareCoordinator>, ends: PartitionEnds,
        services: CoordinatorServices
    ) {
        self.clock = services.clock
        self.metadata = services.metadata
        self.shards = shards
        self.shares = shares
        self.ends = ends
    }

    func measureLag(with query: @escaping LagQuery) { self.lagSource.withLock { $0.query = query } }

    /// The state of at most five seconds ago, so that a scrape waits only once. Waits for event loops and other brokers,
    /// so it must not be called on an event loop.
    var current: Reading { self.recent.value(now: self.clock.monotonic) { self.read() } }

    private func read() -> Reading {
        let image = self.metadata.current.image
        let partitions = self.shards.activePartitions
        let awaited = AwaitedValues<(figures: GroupFigures, positions: [GroupPosition])>(count: partitions.count)
        for partition in partitions {
            self.shards.read(partition) { coordinator in
                let positions = coordinator?.positions(countMax: Self.lagCountMax, in: image) ?? []
                awaited.add((coordinator?.figures ?? GroupFigures(), positions))
            }
        }
        var reading = Reading()
        var places = self.startOffsets(in: image)
        reading.startCount = places.count
        for value in awaited.wait(atMost: Self.patience) {
            reading.figures += value.figures
            reading.startCount += value.positions.count { !$0.isCommitted }
            places += value.positions.map { ($0, nil) }
        }
        let groups = Dictionary(grouping: places) { ExactText($0.position.group) }
        let shown = groups.sorted { $0.key < $1.key }.fairlyLimited(to: Self.lagCountMax, size: \.value.count) {
            image.owners(ofGroup: $0.key.text)
        }
        reading.lags = self.lags(at: shown.flatMap(\.value), in: image)
        return reading
    }

    private func startOffsets(in image: MetadataImage) -> [Place] {
        let partitions = self.shares.activePartitions
        let awaited = AwaitedValues<ShareCoordinator?>(count: partitions.count)
        for partition in partitions { self.shares.read(partition) { awaited.add($0) } }
        return awaited.wait(atMost: Self.patience).flatMap { $0?.states ?? [] }.compactMap { key, state in
            guard state.startOffset >= 0, let topic = image.topic(id: key.partition.topicID) else { return nil }
            let name = TopicPartition(topic: topic.name, partition: key.partition.partition)
            return (
                GroupPosition(group: key.group.text, partition: name, offset: state.startOffset), state.finishedCount
            )
        }
    }

    private func lags(at places: [Place], in image: MetadataImage) -> [GroupLag] {
        func offsets(at timestamp: Timestamp, _ places: [Place]) -> [TopicPartition: Offset] {
            self.ends.offsets(at: timestamp, of: Set(places.map(\.position.partition)), patience: Self.patience)
        }
        let starts = offsets(at: ListOffsetsTimestamp.earliest, places.filter { $0.finishedCount != nil })
        let ends = offsets(at: ListOffsetsTimestamp.latest, places)
        let ofQueues = places.compactMap { position, finishedCount -> GroupLag? in
            guard let finishedCount, let start = starts[position.partition], let end = ends[position.partition]
            else { return nil }
            return ShareLag.records(from: position.offset, finishedCount: finishedCount, logStart: start, end: end)
                .map { GroupLag(position: position, records: $0) }
        }
        let committed = places.filter { $0.finishedCount == nil }.map(\.position)
        return self.lags(at: committed, ends: ends, in: image) + ofQueues
    }

    /// Every leader tells its high watermarks. Those of Apus also tell which of the offsets before them have no record.
    private func lags(at positions: [GroupPosition], ends: [TopicPartition: Offset], in image: MetadataImage)
        -> [GroupLag]
    {
        let distances = positions.compactMap { position in
            ends[position.partition].map {
                GroupLag(position: position, records: PartitionLag.records(from: position.offset, to: $0))
            }
        }
        let behind = distances.filter { $0.records > 0 }.map(\.position)
        guard !behind.isEmpty, let query = self.lagSource.withLock({ $0.query }) else { return distances }
        let byLeader = Dictionary(grouping: behind) { image.partition($0.partition)?.leader }
        let awaited = AwaitedValues<[GroupPosition: Int64]>(count: byLeader.count)
        for positions in byLeader.values { Task { awaited.add(await query(positions)) } }
        let unread = Dictionary(awaited.wait(atMost: Self.patience).joined().map { ($0.key, $0.value) }) { $1 }
        return distances.map { GroupLag(position: $0.position, records: unread[$0.position] ?? $0.records) }
    }
}
