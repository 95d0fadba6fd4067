import Broker
import Client
import Configuration
import Core
import Inspection
import Metadata
import Serving
import System
import Wire

/// Writes, reads and commits through all probe partitions while this broker is the prober of its zone. Runs on the service
/// loop.
final class Prober: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the service loop only.

    private let configuration: BrokerConfiguration
    private let interval: Interval
    private let requests: LeaderRequests
    private let history: HistoryLog
    private let completed: Counter
    private let failed: Counter
    private let seconds: Histogram
    /// For each partition of `__consumer_offsets`, a group that belongs to it.
    private var groups: [String] = []
    private(set) var check = ProbeCheck()
    private var lastRound = Timestamp.none

    init(configuration: BrokerConfiguration, requests: LeaderRequests, history: HistoryLog, metrics: MetricRegistry) {
        self.configuration = configuration
        self.interval = configuration.inspection.probeInterval
        self.requests = requests
        self.history = history
        let help = "Probes of one partition that this broker has made."
        self.completed = metrics.counter("apus_probes_total", help, ["result": "completed"])
        self.failed = metrics.counter("apus_probes_total", help, ["result": "failed"])
        self.seconds = metrics.histogram(
            "apus_probe_seconds", "Time of a probe to write, read and commit.", unit: .seconds)
    }

    private var loop: EventLoop { self.requests.client.loop }

    /// Begins a round at each multiple of the interval, until the client is closed.
    func run() {
        let step = self.interval.milliseconds
        _ = self.loop.schedule(after: .milliseconds(step - max(0, self.loop.clock.wall.rawValue) % step + 1)) {
            guard !self.requests.client.isClosed else { return }
            let time = Timestamp(self.loop.clock.wall.rawValue / step * step)
            if time < self.lastRound { self.check.reset() }
            if time != self.lastRound { self.beginRound(at: time) }
            self.lastRound = time
            self.run()
        }
    }

    private func beginRound(at time: Timestamp) {
        let image = self.requests.metadata.current.image
        guard image.isProber(self.configuration.nodeID),
            let count = image.topic(named: InternalTopic.probe)?.partitions.count,
            let offsets = image.topic(named: InternalTopic.offsets)?.partitions.count, count > 0, offsets > 0
        else { return self.check.reset() }
        if self.groups.count != offsets { self.groups = Self.groups(count: offsets) }
        let coordinators = image.probedOffsetsPartitions
        var results = [ProbeResult?](repeating: nil, count: count)
        for index in 0..<count {
            let coordinator = coordinators.isEmpty ? 0 : coordinators[index % coordinators.count]
            self.probe(index, coordinator: coordinator, value: [0] + "\(self.configuration.nodeID) \(time)".utf8) {
                result in
                results[index] = result
                let all = results.compactMap(\.self)
                if all.count == count { self.ended(ProbeRound(time: time, results: all)) }
            }
        }
    }

    private func probe(_ index: Int, coordinator: Int, value: [UInt8], completion: @escaping (ProbeResult) -> Void) {
        let (requests, start, group) = (self.requests, self.loop.now, self.groups[coordinator])
        let (partition, deadline) = (
            TopicPartition(topic: InternalTopic.probe, partition: PartitionIndex(Int32(index))),
            start + ProbeResult.timeout
        )
        func end(_ step: ProbeResult.Step, _ failure: LeaderRequests.Failure?) {
            let elapsed = self.loop.clock.monotonic - start
            if failure == nil { self.seconds.record(elapsed) }
            completion(
                ProbeResult(
                    step: step, broker: failure?.broker ?? requests.leader(of: partition), failure: failure?.reason,
                    milliseconds: (elapsed + .microseconds(999)).milliseconds))
        }
        func step<Value>(_ step: ProbeResult.Step, then next: @escaping (Value) -> Void)
            -> LeaderRequests.Completion<Value>
        {
            { result in
                switch result {
                case .success(let value): next(value)
                case .failure(let failure): end(step, failure)
                }
            }
        }
        func commit(_ offset: Offset) {
            let place = TopicPartition(topic: InternalTopic.offsets, partition: PartitionIndex(Int32(coordinator)))
            requests.commit(
                offset + 1, of: partition, group: group, at: place, deadline: deadline,
                completion: step(.commit) { end(.commit, nil) })
        }
        func fetch(_ offset: Offset) {
            let compare = step(.fetch) { (found: (batches: ByteSlice, highWatermark: Offset)) in
                if found.highWatermark <= offset {
                    return _ = self.loop.schedule(after: .milliseconds(50)) { fetch(offset) }
                }
                if Self.value(at: offset, in: found.batches) == value { return commit(offset) }
                end(
                    .fetch,
                    LeaderRequests.Failure(
                        broker: requests.leader(of: partition),
                        reason: "it returns another record than it has acknowledged"))
            }
            requests.fetch(partition, from: offset, deadline: deadline, completion: compare)
        }
        requests.produce(
            [(self.loop.clock.wall, nil, value)], to: partition, deadline: deadline,
            completion: step(.produce, then: fetch))
    }

    private func ended(_ round: ProbeRound) {
        // A broker that shuts down ends its own probes.
        guard !self.requests.client.isClosed else { return }
        let summary = RoundSummary(round, zone: self.configuration.rack, interval: self.interval)
        self.failed.increment(by: summary.failed.count)
        self.completed.increment(by: summary.partitions - summary.failed.count)
        self.check.take(round)
        self.history.keep(
            HistoryRecord(kind: .round, time: round.time, key: "\(self.configuration.nodeID)", value: summary.json))
    }

    private static func value(at offset: Offset, in bytes: ByteSlice) -> [UInt8]? {
        guard let batch = RecordBatchSequence(bytes).first(where: { $0.header.baseOffset == offset }),
            batch.hasValidChecksum
        else { return nil }
        do {
            var records = try RecordIterator(batch, scratch: CompressionScratch())
            return try records.next()?.value?.array
        } catch {
            // The caller reports a record that differs.
            return nil
        }
    }

    private static func groups(count: Int) -> [String] {
        var groups = [String?](repeating: nil, count: count)
        var missing = count
        for number in 0..<(100 * count + 1000) where missing > 0 {
            let name = InternalTopic.probeGroup(number)
            let index = Int(CoordinatorKey.partition(of: name, count: count).rawValue)
            if groups[index] == nil { (groups[index], missing) = (name, missing - 1) }
        }
        return groups.map { $0 ?? InternalTopic.probeGroup(0) }
    }
}
