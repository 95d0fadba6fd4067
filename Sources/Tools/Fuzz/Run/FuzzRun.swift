import Chaos
import Core
import Foundation
import Glibc
import Messages
import Wire

/// Runs a cluster of real processes with generated requests and correct clients at the same time.
package struct FuzzRun {
    private let options: FuzzOptions
    private let cluster: LocalCluster
    private let report: (String) -> Void
    private let journal = FrameJournal()
    private let verdict = FuzzVerdict()

    private static let reportInterval = Duration.seconds(60)
    private static let clusterID = "ZnV6emZ1enpmdXp6ZnV6eg"

    /// - Parameter report: receives messages for people.
    package init(_ options: FuzzOptions, report: @escaping (String) -> Void) throws {
        self.options = options
        self.report = report
        if FileManager.default.fileExists(atPath: options.folder) {
            let names = try FileManager.default.contentsOfDirectory(atPath: options.folder)
            // Only the directory of an earlier run is replaced.
            guard names.isEmpty || names.contains("cluster.json") else {
                throw HonestComplaint("\(options.folder) has other files than a cluster; specify a new directory")
            }
            try FileManager.default.removeItem(atPath: options.folder)
        }
        let layout = ClusterLayout(
            nodeCount: options.nodeCount, firstPort: options.firstPort, clusterID: Self.clusterID,
            extraProperties: [
                "log.segment.bytes=1048576", "log.retention.check.interval.ms=3000", "num.partitions=1",
                // Groups are created and lose their members while a client waits for a response.
                "group.initial.rebalance.delay.ms=0", "group.min.session.timeout.ms=1",
                // What requests leave behind does not outlive them for long.
                "offsets.retention.minutes=1", "offsets.retention.check.interval.ms=10000", "apus.bin.ms=10000",
                "producer.id.expiration.ms=30000", "transactional.id.expiration.ms=60000",
                "transaction.remove.expired.transaction.cleanup.interval.ms=10000",
            ])
        self.cluster = try LocalCluster(creating: layout, in: options.folder, program: options.program)
    }

    /// Runs until the time limit or a failure. Returns true if there was no failure.
    package func run() throws -> Bool {
        let processes = try self.startNodes()
        defer { Self.end(processes) }
        let honest = self.cluster.nodes.map { HonestClient(node: $0, port: self.cluster.layout.clientPort(of: $0)) }
        for client in honest { try client.prepare() }
        let schemas = try RequestSchemas(packageAt: URL(fileURLWithPath: self.options.package))
        var threads = honest.enumerated().map { node, client in
            self.thread { self.work(client, processes[node], node: node) }
        }
        let caretaker = Caretaker(port: self.cluster.layout.clientPort(of: 0))
        threads.append(self.thread { self.work(caretaker) })
        for index in 0..<self.options.clientCount {
            let client = try self.hostileClient(index, schemas)
            threads.append(self.thread { while !self.verdict.hasEnded { client.turn() } })
        }
        self.watch(processes)
        self.verdict.end()
        for thread in threads { thread.wait() }
        self.report("\(self.journal.count) frames with seed \(self.options.seed); \(self.verdict.summary)")
        self.report("sent/answered: \(self.journal.totals)")
        guard let failure = self.verdict.failure else { return true }
        try self.tell(failure)
        return false
    }

    /// Sends the frames in `file` again, one by one, and reports the frame after which a node exits.
    package func replay(_ file: String) throws -> Bool {
        let frames = try FrameJournal.read(file, firstPort: self.options.firstPort)
        let processes = try self.startNodes()
        defer { Self.end(processes) }
        var memory = processes.map { PeakMemory(of: $0) }
        for (index, entry) in frames.enumerated() {
            guard let connection = RawConnection(port: entry.port, patience: 0.3) else { continue }
            _ = connection.send(entry.frame.framed)
            _ = connection.receive()
            self.tellIfSlow(index, entry)
            for node in memory.indices { self.tellIfLarge(memory[node].growth(), index, entry) }
            guard processes.allSatisfy(\.isRunning) else {
                let start = entry.frame[0..<min(entry.frame.count, 200)].array
                self.report("frame \(index + 1) of \(frames.count), \(entry.frame.count) bytes, crashed it: \(start)")
                return false
            }
        }
        self.report("no node crashed after any of the \(frames.count) frames")
        return true
    }

    /// Reports a frame that used more memory than a request may use; see the README of this module.
    private func tellIfLarge(_ growth: Int, _ index: Int, _ entry: (port: Int, frame: ByteSlice)) {
        guard growth > max(16 << 20, entry.frame.count * 16) else { return }
        let beginning = entry.frame[0..<min(entry.frame.count, 16)].array
        self.report(
            "frame \(index + 1), \(entry.frame.count) bytes starting with \(beginning), took \(growth >> 20) MB")
    }

    /// Reports a frame after which a request of another client takes too long, because the frame keeps a loop busy.
    private func tellIfSlow(_ index: Int, _ entry: (port: Int, frame: ByteSlice)) {
        let start = ContinuousClock.now
        do {
            _ = try Self.served(at: entry.port)
        } catch {
            self.report("after frame \(index + 1): \(error)")
        }
        let seconds = (ContinuousClock.now - start).seconds
        guard seconds > self.options.waitMax / 5 else { return }
        let beginning = entry.frame[0..<min(entry.frame.count, 16)].array
        self.report(
            "frame \(index + 1), \(entry.frame.count) bytes from \(beginning) on, kept others waiting for \(seconds) s")
    }

    // MARK: - Nodes

    private func startNodes() throws -> [NodeProcess] {
        let processes = try self.cluster.nodes.map { node in
            try NodeProcess.startBound(
                program: self.options.program, arguments: ["server", self.cluster.propertiesFile(of: node)],
                logFile: self.cluster.logFile(of: node))
        }
        for node in self.cluster.nodes {
            let port = self.cluster.layout.clientPort(of: node)
            guard
                pollUntil(seconds: 60, { RawConnection(port: port, patience: 1) != nil || !processes[node].isRunning }),
                processes[node].isRunning
            else { throw HonestComplaint("node \(node) did not start; see \(self.cluster.logFile(of: node))") }
        }
        return processes
    }

    private static func end(_ processes: [NodeProcess]) {
        for process in processes { process.send(signal: SIGKILL) }
        for process in processes { _ = process.waitUntilEnded(seconds: 5) }
    }

    private func watch(_ processes: [NodeProcess]) {
        let begin = ContinuousClock.now
        let end = begin + .seconds(self.options.seconds)
        var nextReport = begin + Self.reportInterval
        while ContinuousClock.now < end, self.journal.count < self.options.frameCount, !self.verdict.hasEnded {
            let start = ContinuousClock.now
            usleep(20_000)
            self.verdict.wasLate(by: (ContinuousClock.now - start).seconds - 0.02)
            for (node, process) in processes.enumerated() {
                guard let usage = process.usage else {
                    self.verdict.fail("node \(node) ended")
                    continue
                }
                self.verdict.noteMemory(usage.residentBytes, limit: self.options.residentBytesMax, node: node)
            }
            if start >= nextReport {
                nextReport += Self.reportInterval
                self.report(
                    "\(self.journal.count) frames in \(Int((start - begin).seconds)) s; \(self.verdict.summary)")
            }
        }
    }

    // MARK: - Clients

    /// A thread and its completion.
    private struct Worker {
        let ended: DispatchSemaphore

        func wait() { self.ended.wait() }
    }

    private func thread(_ body: @escaping () -> Void) -> Worker {
        let worker = Worker(ended: DispatchSemaphore(value: 0))
        // Unsafe: the client in the closure is used only by this thread from now on.
        nonisolated(unsafe) let work = body
        let thread = Thread {
            work()
            worker.ended.signal()
        }
        thread.start()
        return worker
    }

    private func work(_ client: HonestClient, _ process: NodeProcess, node: Int) {
        var processor = ProcessorWaits(of: process)
        while !self.verdict.hasEnded {
            do {
                processor.note()
                let wait = try client.work()
                let limit = self.options.waitMax + (wait.seconds > self.options.waitMax ? processor.longest : 0)
                self.verdict.waited(wait, limit: limit, node: node)
            } catch {
                // If a node has just exited, report that instead of the client's error.
                usleep(300_000)
                self.verdict.fail("an honest client of node \(node) failed: \(error)")
            }
            usleep(10_000)
        }
    }

    private func work(_ caretaker: Caretaker) {
        while !self.verdict.hasEnded {
            do {
                try caretaker.work()
            } catch {
                usleep(300_000)
                self.verdict.fail("cannot delete topics: \(error)")
            }
            usleep(1_000_000)
        }
    }

    /// Every fourth client connects to a controller, the others to brokers.
    private func hostileClient(_ index: Int, _ schemas: RequestSchemas) throws -> HostileClient {
        let node = index % self.options.nodeCount
        let layout = self.cluster.layout
        let port = index % 4 == 3 ? layout.controllerPort(of: node) : layout.clientPort(of: node)
        let seed = self.options.seed &+ UInt64(index) << 32
        // Without logins, a voter believes a request that names another voter. The election that follows is correct, and may
        // fence the broker of a regular client.
        let apis = try Self.served(at: port).filter {
            self.options.nodeCount == 1 || !HostileValues.quorum.contains($0.key)
        }
        var generator = RequestGenerator(
            schemas: schemas, apis: apis, clusterID: Self.clusterID, seed: seed)
        generator.longArrayInterval = self.options.longArrayInterval
        return HostileClient(port: port, generator: generator, seed: ~seed, journal: self.journal)
    }

    /// The APIs in the ApiVersions response of the listener.
    private static func served(at port: Int) throws -> [FuzzedAPI] {
        var writer = ByteWriter()
        writer.writeInt16(APIKey.apiVersions.rawValue)
        writer.writeInt16(0)
        writer.writeInt32(1)
        writer.writeInt16(-1)
        guard let connection = RawConnection(port: port, patience: 10), connection.send(writer.finish().framed),
            let frame = connection.receive()
        else { throw HonestComplaint("port \(port) did not answer ApiVersions") }
        var reader = ByteReader(frame)
        _ = try reader.readInt32()
        return try ApiVersionsResponse(from: &reader, version: 0).apiKeys.map {
            FuzzedAPI(APIKey(rawValue: $0.apiKey), $0.minVersion...$0.maxVersion)
        }
    }

    // MARK: - Failures

    private func tell(_ failure: String) throws {
        let file = "\(self.options.folder)/frames.txt"
        try self.journal.write(to: file, firstPort: self.options.firstPort)
        self.report("FAILED: \(failure)")
        for node in self.cluster.nodes {
            let log = FileManager.default.contents(atPath: self.cluster.logFile(of: node)) ?? Data()
            let lines = String(decoding: log.suffix(200_000), as: UTF8.self).split(separator: "\n")
            // A crashed process first prints the reason and then a long stack trace.
            let end = lines.firstIndex { $0.contains("Fatal error") || $0.contains("crashed") } ?? lines.count
            let telling = lines[..<min(end + 25, lines.count)].filter { !$0.contains("connection closed") }.suffix(30)
            self.report(
                "end of node \(node)'s log:\n  " + telling.map { String($0.prefix(400)) }.joined(separator: "\n  "))
        }
        self.report("the last frames are in \(file); to repeat the run, use --seed \(self.options.seed)")
        self.report("to send them one by one, use --replay with a copy of that file")
    }
}

/// The options of a fuzzing run.
package struct FuzzOptions: Sendable {
    /// The path of the broker program.
    package var program: String
    /// The path of the package with the schemas.
    package var package: String
    /// The directory for the nodes and the files of a failure. It is deleted first.
    package var folder: String
    package var seed: UInt64
    package var seconds = 30.0
    /// The run ends after so many requests, or when the time is up.
    package var frameCount = Int.max
    package var nodeCount = 1
    /// The number of clients that send generated requests.
    package var clientCount = 6
    /// One in so many requests may have an array of megabytes.
    package var longArrayInterval = 300
    package var firstPort = 21_092
    /// The maximum response time for a correct client in seconds.
    package var waitMax = 1.0
    /// The maximum resident memory of a node.
    package var residentBytesMax = 250 << 20

    package init(program: String, package: String, folder: String, seed: UInt64) {
        self.program = program
        self.package = package
        self.folder = folder
        self.seed = seed
    }
}
