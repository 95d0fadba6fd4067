import Client
import Configuration
import Core
import Foundation
import Messages
import Synchronization
import System
import Wire

// Transactional producers for Benchmarks/bench.py. One thread runs all of them and uses much less CPU time than a cluster,
// so the result is not that of the client.

/// Executes transactions one after the other, each with a record for some partitions.
final class LoadedProducer: @unchecked Sendable {
    // Unchecked: everything is accessed on the loop only, and read when the loop has stopped using it.
    private let cluster: ClusterClient
    private let producer: TransactionRunner
    private let draft: TransactionDraft
    private let pause: Interval
    private var isStopping = false
    /// The time from EndTxn to its response.
    private(set) var commits: [Commit] = []
    private(set) var abortedCount = 0

    struct Commit {
        var requested: Instant
        var ended: Instant
    }

    init(number: Int, partitions: [TopicPartition], size: Int, pause: Interval, _ cluster: ClusterClient) {
        self.cluster = cluster
        self.producer = TransactionRunner("load-\(number)", timeout: .seconds(30), cluster: cluster)
        self.pause = pause
        let value = [UInt8](repeating: 120, count: size).withUnsafeBytes { ByteSlice(copying: $0) }
        var draft = TransactionDraft()
        for partition in partitions { draft.values[partition] = [value] }
        self.draft = draft
    }

    func start() {
        self.cluster.loop.execute { self.producer.start { self.next() } }
    }

    func stop() { self.cluster.loop.execute { self.isStopping = true } }

    private func next() {
        guard !self.isStopping else { return }
        self.producer.execute(self.draft) { outcome in
            if case .committed = outcome {
                self.commits.append(
                    Commit(requested: self.producer.endRequestedAt, ended: self.cluster.loop.now))
            } else {
                self.abortedCount += 1
            }
            guard self.pause > .zero else { return self.next() }
            _ = self.cluster.loop.schedule(after: self.pause) { self.next() }
        }
    }
}

/// Creates transactional ids with many requests in flight.
final class IDCreator: @unchecked Sendable {
    // Unchecked: everything is accessed on the loop only, except `created`.
    private let cluster: ClusterClient
    private let count: Int
    private var next = 0
    private var coordinator = NodeID.none
    let created = Atomic(0)

    private static let inFlightMax = 500

    init(count: Int, _ cluster: ClusterClient) {
        self.cluster = cluster
        self.count = count
    }

    /// All ids must have the same coordinator: `transaction.state.log.num.partitions=1`.
    func start() {
        self.cluster.loop.execute { self.findCoordinator() }
    }

    private func findCoordinator() {
        var request = FindCoordinatorRequest()
        request.keyType = 1
        request.coordinatorKeys = ["id-0"]
        self.cluster.ask(request, of: .anyBroker, deadline: .distantFuture) { result in
            guard case .success(let response) = result, let found = response.coordinators.first,
                found.errorCode == .noError
            else {
                _ = self.cluster.loop.schedule(after: .milliseconds(50)) { self.findCoordinator() }
                return
            }
            self.cluster.learn([BrokerEndpoint(node: found.nodeId, host: found.host, port: found.port)])
            self.coordinator = found.nodeId
            for _ in 0..<Self.inFlightMax { self.create() }
        }
    }

    private func create() {
        guard self.next < self.count else { return }
        self.next += 1
        self.ask(for: "id-\(self.next)")
    }

    private func ask(for id: String) {
        var request = InitProducerIdRequest()
        request.transactionalId = id
        request.transactionTimeoutMs = 60_000
        self.cluster.ask(request, newest: 5, of: .broker(self.coordinator), deadline: .distantFuture) { result in
            guard case .success(let response) = result, response.errorCode == .noError else {
                _ = self.cluster.loop.schedule(after: .milliseconds(20)) { self.ask(for: id) }
                return
            }
            self.created.add(1, ordering: .relaxed)
            self.create()
        }
    }
}

/// The result as JSON. The times of commits are in milliseconds.
struct LoadReport: Encodable {
    var transactions: Int
    var aborted: Int
    var commitP50: Double
    var commitP99: Double
    /// The begin and end of each pause of a producer without a commit, in seconds of the monotonic clock of the machine.
    var pauses: [[Double]]
}

enum Load {
    static let declaration = CommandDeclaration(
        "transaction-load", "Run transactional producers, or create transactional ids.",
        options: [
            OptionDeclaration("--bootstrap-server", value: "HOST:PORT,...", "The brokers."),
            OptionDeclaration("--topic", value: "NAME", "The topic; default: load."),
            OptionDeclaration("--producers", value: "N", "The number of producers; default: 1."),
            OptionDeclaration("--partitions", value: "N", "The partitions in each transaction; default: 5."),
            OptionDeclaration("--size", value: "BYTES", "The size of a record; default: 100."),
            OptionDeclaration("--pause", value: "MS", "The time between two transactions of a producer; default: 0."),
            OptionDeclaration("--warm-up", value: "S", "Seconds before the measurement; default: 2."),
            OptionDeclaration("--seconds", value: "S", "The length of the measurement; default: until the input ends."),
            OptionDeclaration("--ids", value: "N", "Only create this many transactional ids."),
        ])

    static func run(_ parsed: ParsedCommand) throws {
        let runtime = try ClientRuntime()
        var configuration = ClientConfiguration(
            bootstrapServers: try BootstrapServer.list(parsed.value("--bootstrap-server") ?? "127.0.0.1:9092"))
        configuration.clientID = "transaction-load"
        if let count = try parsed.integer("--ids", least: 1) {
            let creator = IDCreator(count: count, ClusterClient(configuration, runtime: runtime))
            creator.start()
            while creator.created.load(ordering: .relaxed) < count { usleep(10_000) }
            return
        }
        let topic = parsed.value("--topic") ?? "load"
        let partitions = (0..<(try parsed.integer("--partitions", least: 1) ?? 5)).map {
            TopicPartition(topic: topic, partition: PartitionIndex(Int32($0)))
        }
        let pause = Interval.milliseconds(Int64(try parsed.integer("--pause") ?? 0))
        let size = try parsed.integer("--size", least: 1) ?? 100
        let producers = (0..<(try parsed.integer("--producers", least: 1) ?? 1)).map { number in
            LoadedProducer(
                number: number, partitions: partitions, size: size, pause: pause,
                ClusterClient(configuration, runtime: runtime))
        }
        for producer in producers { producer.start() }
        sleep(UInt32(try parsed.integer("--warm-up") ?? 2))
        // The caller begins to measure the cluster.
        Terminal.standard.line("begin")
        let begin = MonotonicClock.now()
        if let seconds = try parsed.integer("--seconds", least: 1) {
            sleep(UInt32(seconds))
        } else {
            while readLine() != nil {}
        }
        let end = MonotonicClock.now()
        for producer in producers { producer.stop() }
        runtime.stop()
        let report = Self.report(producers, begin, end)
        Terminal.standard.line(String(decoding: try JSONEncoder().encode(report), as: UTF8.self))
    }

    /// Shorter pauses are not reported.
    private static let pauseMin = Interval.milliseconds(20)

    static func report(_ producers: [LoadedProducer], _ begin: Instant, _ end: Instant) -> LoadReport {
        let seconds = { (instant: Instant) in Double(instant.nanoseconds) / 1e9 }
        var times: [Double] = []
        var pauses: [[Double]] = []
        for producer in producers {
            var last = begin
            for commit in producer.commits where commit.ended >= begin && commit.ended < end {
                times.append((seconds(commit.ended) - seconds(commit.requested)) * 1000)
                if commit.ended - last > Self.pauseMin { pauses.append([seconds(last), seconds(commit.ended)]) }
                last = commit.ended
            }
            if end - last > Self.pauseMin { pauses.append([seconds(last), seconds(end)]) }
        }
        times.sort()
        let place = { (share: Double) in
            times.isEmpty ? 0 : times[min(times.count - 1, Int(Double(times.count) * share))]
        }
        return LoadReport(
            transactions: times.count, aborted: producers.reduce(0) { $0 + $1.abortedCount }, commitP50: place(0.5),
            commitP99: place(0.99), pauses: pauses)
    }
}

do {
    switch try CommandParser(Load.declaration).parse(Array(CommandLine.arguments.dropFirst())) {
    case .show(let text): Terminal.standard.write(text)
    case .run(let parsed): try Load.run(parsed)
    }
} catch {
    Terminal.standard.complain("\(error)")
    exit(1)
}
