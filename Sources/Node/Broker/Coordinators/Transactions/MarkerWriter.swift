import Core
import Log
import Metadata
import Replicas
import Replication
import Serving
import System
import Wire

/// A transaction marker for partitions whose leader is this broker.
struct MarkerOrder: Sendable {
    var marker: TransactionMarker
    var partitions: [TopicPartition]
    /// The marker is rejected if the producer has written since this time. Used to abort hanging transactions.
    var idleSince: Timestamp?
    /// The marker's timestamp; nil for the time of this broker.
    var time: Timestamp?
    /// The sum for the marker's `CommitProof`; nil for a marker without one.
    var fingerprintSum: Int64?
}

/// Appends transaction markers to the partitions of this broker.
struct MarkerWriter: Sendable {
    /// Appends a marker to a partition of `__consumer_offsets` through its group coordinator.
    typealias OffsetsWriter =
        @Sendable (PartitionIndex, TransactionMarker, @escaping @Sendable (ErrorCode) -> Void) -> Void

    let services: CoordinatorServices
    let replicas: LocalReplicas
    let writeToOffsets: OffsetsWriter

    /// After this time, partitions whose marker is not replicated return REQUEST_TIMED_OUT, so that they do not delay
    /// the others.
    private static let timeout = Interval.seconds(10)

    /// Appends markers, and calls `completion` when all of them were replicated or rejected, with an error code for
    /// each partition of each order. Must be called on `loop`, which also calls `completion`.
    func write(
        _ orders: [MarkerOrder], on loop: ServingLoop, completion: @escaping @Sendable ([[ErrorCode]]) -> Void
    ) {
        let results = ExpectedResults(counts: orders.map(\.partitions.count), loop: loop.loop, completion: completion)
        let places = orders.enumerated().flatMap { row, order in
            order.partitions.indices.map { ExpectedResults.Place(row: row, column: $0) }
        }
        self.write(orders, at: places[...], on: loop, results)
    }

    /// The sum of the fingerprints of what the order would commit; nil if a partition has no final one here.
    func fingerprintSum(of order: MarkerOrder) -> Int64? {
        var sum: Int64 = 0
        for name in order.partitions {
            guard case .here(let partition) = self.replicas.replica(name),
                let fingerprint = partition.fingerprint(
                    of: order.marker.producer, coordinatorEpoch: order.marker.coordinatorEpoch)
            else { return nil }
            sum &+= fingerprint
        }
        return sum
    }

    /// The number of markers after which other requests on the loop are served. A request may have a million markers.
    private static let turnMax = 200

    private func write(
        _ orders: [MarkerOrder], at places: ArraySlice<ExpectedResults.Place>, on loop: ServingLoop,
        _ results: ExpectedResults
    ) {
        for place in places.prefix(Self.turnMax) {
            let order = orders[place.row]
            let partition = order.partitions[place.column]
            if partition.topic == InternalTopic.offsets {
                self.writeToOffsets(partition.partition, order.marker) { error in
                    loop.loop.execute { results.fill(place, Self.answer(ofCoordinator: error)) }
                }
            } else {
                self.write(order, to: partition, on: loop) { results.fill(place, $0) }
            }
        }
        let rest = places.dropFirst(Self.turnMax)
        if rest.isEmpty {
            results.begin(timeout: Self.timeout)
        } else {
            loop.loop.execute { self.write(orders, at: rest, on: loop, results) }
        }
    }

    /// For the transaction coordinator, a moving or loading group coordinator is the same as a moving partition leader.
    private static func answer(ofCoordinator error: ErrorCode) -> ErrorCode {
        switch error {
        case .notCoordinator, .coordinatorLoadInProgress, .coordinatorNotAvailable: .notLeaderOrFollower
        default: error
        }
    }

    private func write(
        _ order: MarkerOrder, to name: TopicPartition, on loop: ServingLoop, completed: @escaping (ErrorCode) -> Void
    ) {
        var marker = order.marker
        let partition: Partition
        switch self.replicas.replica(name) {
        case .here(let replica): partition = replica
        case .missing(let error): return completed(error)
        }
        let image = self.services.metadata.current.image
        marker.isCommit = partition.commits(marker.producer, asAsked: marker.isCommit, image)
        if marker.isCommit != order.marker.isCommit {
            self.services.log.info(
                "ending a transaction from before an undelete or a restore as in its other partitions",
                [
                    "partition": LogValue(name), "producer": LogValue(marker.producer.id),
                    "outcome": LogValue(marker.isCommit ? "commit" : "abort"),
                ])
        }
        let proof = order.fingerprintSum.map { sum in
            let fingerprint = partition.fingerprint(of: marker.producer, coordinatorEpoch: marker.coordinatorEpoch)
            return CommitProof(fingerprint: fingerprint ?? 0, sum: sum)
        }
        let confined = loop.confined
        let batch: LeaderBatch
        do {
            batch = try marker.batch(
                at: order.time ?? self.services.clock.wall, proof: proof, scratch: confined.scratch)
        } catch {
            return completed(.unknownServerError)
        }
        let waiter = AppendWaiter(id: ProduceWaiterID(rawValue: confined.nextWaiterNumber()), deadline: .distantFuture)
        let reply = partition.append(
            batch, requiredAcks: -1, waiter: waiter,
            coordinator: CoordinatorAppend(
                leaderEpoch: nil, transactionVersion: marker.transactionVersion, idleSince: order.idleSince),
            now: loop.loop.now, time: self.services.clock.wall)
        if reply.error == .noError { confined.produces[waiter.id] = .journal(completed) }
        self.services.storageWork.follow(reply, of: partition)
        if reply.error != .noError { completed(reply.error) }
    }
}

/// Collects error codes that arrive one by one. Runs on one loop.
private final class ExpectedResults: @unchecked Sendable {
    // Unchecked: accessed only on the loop, which the owner ensures.

    struct Place {
        var row: Int
        var column: Int
    }

    private var codes: [[ErrorCode?]]
    private var missing: Int
    private let loop: EventLoop
    private var timer: TimerID?
    private var completion: (@Sendable ([[ErrorCode]]) -> Void)?
    private var isBegun = false

    init(counts: [Int], loop: EventLoop, completion: @escaping @Sendable ([[ErrorCode]]) -> Void) {
        self.codes = counts.map { Array(repeating: nil, count: $0) }
        self.missing = counts.reduce(0, +)
        self.loop = loop
        self.completion = completion
    }

    func fill(_ place: Place, _ error: ErrorCode) {
        guard self.codes[place.row][place.column] == nil else { return }
        self.codes[place.row][place.column] = error
        self.missing -= 1
        if self.isBegun, self.missing == 0 { self.complete() }
    }

    /// All markers were appended. Waits for the remaining results until the timeout.
    func begin(timeout: Interval) {
        self.isBegun = true
        guard self.missing > 0 else { return self.complete() }
        self.timer = self.loop.schedule(after: timeout) {
            self.timer = nil
            self.complete()
        }
    }

    private func complete() {
        if let timer = self.timer { self.loop.cancel(timer) }
        self.timer = nil
        let completion = self.completion
        self.completion = nil
        completion?(self.codes.map { $0.map { $0 ?? .requestTimedOut } })
    }
}
