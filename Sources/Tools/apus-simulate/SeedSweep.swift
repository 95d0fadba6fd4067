import Configuration
import Foundation
import Simulation
import Synchronization

/// Runs many seeds in separate processes, so that a crash or hang counts as a failure.
///
/// Seeds are assigned to processes in order. The state file has the first seed that is not done.
final class SeedSweep: Sendable {
    /// The contents of the state file.
    private struct Saved: Codable {
        /// All seeds below this one are done.
        var next: UInt64
        var worlds = 0
        var events: UInt64 = 0
        var failures = 0
        /// Nil before the first seed.
        var sight: SightTable?
    }

    private struct Progress {
        var saved: Saved
        /// The next seed to assign.
        var unclaimed: UInt64?
        /// The first seeds of the parts that are running.
        var underWay: Set<UInt64> = []
        var virtualSeconds = 0.0
        var workers: [Int32: Date] = [:]
    }

    private let seeds: ClosedRange<UInt64>
    /// The seeds of the range that run, in ascending order; nil if all do.
    private let chosen: [UInt64]?
    private let arguments: [String]
    private let narrowing: Narrowing
    private let jobs: Int
    private let deadline: Date?
    private let stateFile: String?
    private let failureFile: String?
    private let terminal: Terminal
    private let start = Date()
    private let progress: Mutex<Progress>

    /// The number of seeds per process. A process completes all of them even if the time is up.
    private static let piece: UInt64 = 4
    /// `--each` sets up the cluster of every seed in the range before the first one runs.
    private static let candidatesMax: UInt64 = 10_000
    /// A simulation without output for this time counts as a hang. One with all features together can take minutes.
    private static let patience: TimeInterval = 600

    init(_ parsed: ParsedCommand, _ terminal: Terminal) throws {
        try SimulationOptions.checkWorkload(parsed)
        if parsed.has("--fresh") {
            let first = UInt64.random(in: 1 << 32...1 << 48)
            self.seeds = first...first + (1 << 32)
            terminal.line("new seeds from \(first) on")
        } else {
            self.seeds = try SeedRange.parse(parsed)
        }
        self.chosen = try Self.choose(from: self.seeds, parsed, terminal)
        self.narrowing = try SimulationOptions.narrowing(parsed)
        self.arguments = self.narrowing.arguments + (SimulationOptions.workload(parsed).map { ["--with", $0] } ?? [])
        self.jobs = try parsed.integer("--jobs", least: 1) ?? 2
        self.deadline = try parsed.integer("--seconds", least: 1).map { Date() + Double($0) }
        self.stateFile = parsed.value("--state")
        self.failureFile = parsed.value("--failures")
        self.terminal = terminal
        var saved = Saved(next: self.seeds.lowerBound)
        if let file = self.stateFile, let bytes = FileManager.default.contents(atPath: file) {
            saved = try JSONDecoder().decode(Saved.self, from: bytes)
        }
        let next = max(saved.next, self.seeds.lowerBound)
        self.progress = Mutex(
            Progress(saved: saved, unclaimed: self.seeds.contains(next) ? next : nil))
    }

    /// Applies `--each`, and prints the seeds of each workload.
    private static func choose(
        from seeds: ClosedRange<UInt64>, _ parsed: ParsedCommand, _ terminal: Terminal
    ) throws -> [UInt64]? {
        guard let count = try parsed.integer("--each", least: 1) else { return nil }
        guard parsed.value("--seeds") != nil, seeds.upperBound - seeds.lowerBound < Self.candidatesMax else {
            throw parsed.invalid("--each", "used with --seeds and at most \(Self.candidatesMax) of them")
        }
        // Seeds with all features together take too long for a quick choice.
        let choice = SeedChoice(from: seeds, each: count) {
            Simulator.workloads(seed: $0).subtracting([SeedPlan.togetherName])
        }
        for (workload, seeds) in choice.seedsByWorkload.sorted(by: { $0.key < $1.key }) {
            guard seeds.count >= count else {
                throw parsed.invalid("--each", "at most \(seeds.count), because no more of the seeds have \(workload)")
            }
            terminal.line("\(workload): \(seeds.count) seeds (\(seeds.map(String.init).joined(separator: " ")))")
        }
        return choice.seeds
    }

    func run() throws -> Int32 {
        let threads = (0..<self.jobs).map { _ in
            let ended = DispatchSemaphore(value: 0)
            let thread = Thread { [self] in
                while let piece = self.claim() { self.work(piece) }
                ended.signal()
            }
            thread.start()
            return ended
        }
        for ended in threads {
            while ended.wait(timeout: .now() + 1) == .timedOut {
                self.endHanging()
                self.terminal.progress(self.line)
            }
        }
        self.terminal.progress("")
        let saved = self.progress.withLock { $0.saved }
        let sight = saved.sight ?? SightTable()
        for line in sight.lines + [self.line] { self.terminal.line(line) }
        for invariant in sight.blind {
            self.terminal.complain(
                "\(invariant.rawValue) could fail in less than \(SightTable.percentMin) % of its seeds; narrow what excuses it"
            )
        }
        guard saved.worlds > 0 else {
            self.terminal.complain("no simulation has run; give more seeds or more time")
            return 1
        }
        return saved.failures == 0 && sight.blind.isEmpty ? 0 : 1
    }

    private var line: String {
        let elapsed = max(Date().timeIntervalSince(self.start), 1e-3)
        return self.progress.withLock { progress in
            let rate = Int(Double(progress.saved.events) / elapsed)
            let ratio = String(format: "%.1f", progress.virtualSeconds / elapsed)
            return "worlds \(progress.saved.worlds)  events \(progress.saved.events)  events/s \(rate)  "
                + "virtual/real \(ratio)  failures \(progress.saved.failures)"
        }
    }

    // MARK: - Worker processes

    private func claim() -> ClosedRange<UInt64>? {
        self.progress.withLock { progress in
            guard let next = progress.unclaimed, self.deadline.map({ Date() < $0 }) ?? true,
                let first = self.chosen == nil ? next : self.chosen?.first(where: { $0 >= next })
            else { return nil }
            let last = self.chosen == nil ? min(first + Self.piece - 1, self.seeds.upperBound) : first
            progress.unclaimed = last < self.seeds.upperBound ? last + 1 : nil
            progress.underWay.insert(first)
            return first...last
        }
    }

    private func work(_ piece: ClosedRange<UInt64>) {
        var next = piece.lowerBound
        while next <= piece.upperBound, self.deadline.map({ Date() < $0 }) ?? true {
            next = self.runWorker(next...piece.upperBound) + 1
        }
        let isDone = next > piece.upperBound
        self.progress.withLock { progress in
            if isDone { progress.underWay.remove(piece.lowerBound) }
            progress.saved.next = progress.underWay.min() ?? progress.unclaimed ?? self.seeds.upperBound + 1
            self.save(progress.saved)
        }
    }

    /// Another process of this program, with the options of the sweep.
    private func child(_ arguments: [String]) -> Process {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
        process.arguments = arguments + self.arguments
        return process
    }

    /// Runs a process and handles its reports. Returns the last completed seed.
    private func runWorker(_ seeds: ClosedRange<UInt64>) -> UInt64 {
        let process = self.child(["--worker", "--seeds", "\(seeds.lowerBound)..\(seeds.upperBound)"])
        let output = Pipe()
        let complaints = Pipe()
        process.standardOutput = output
        process.standardError = complaints
        process.standardInput = FileHandle.nullDevice
        do {
            try process.run()
        } catch {
            self.terminal.complain("cannot start a worker process: \(error)")
            self.progress.withLock { $0.saved.failures += 1 }
            return seeds.upperBound
        }
        let pid = process.processIdentifier
        self.progress.withLock { $0.workers[pid] = Date() }
        let tail = WorkerComplaints(complaints.fileHandleForReading)
        let last = self.readReports(output.fileHandleForReading, seeds, pid)
        process.waitUntilExit()
        self.progress.withLock { $0.workers[pid] = nil }
        guard let begun = last.begun else { return last.done ?? seeds.upperBound }
        let isHanging = process.terminationReason == .uncaughtSignal && process.terminationStatus == SIGKILL
        self.take(
            WorldReport(
                seed: begun, broken: isHanging ? "hang" : "crash", detail: tail.text, narrowing: self.narrowing,
                seconds: 0))
        return begun
    }

    /// Reads lines until the process closes its output. Returns the last completed seed, and the seed that was started
    /// but not completed.
    private func readReports(
        _ handle: FileHandle, _ seeds: ClosedRange<UInt64>, _ pid: Int32
    ) -> (done: UInt64?, begun: UInt64?) {
        var done: UInt64?
        var begun: UInt64? = seeds.lowerBound
        var buffer = Data()
        while true {
            let bytes = handle.availableData
            if bytes.isEmpty { return (done, begun) }
            self.progress.withLock { $0.workers[pid] = Date() }
            buffer.append(bytes)
            while let end = buffer.firstIndex(of: 10) {
                let line = buffer[buffer.startIndex..<end]
                buffer = Data(buffer[buffer.index(after: end)...])
                let text = String(decoding: line, as: UTF8.self)
                if text.hasPrefix("begin ") {
                    begun = UInt64(text.dropFirst(6))
                    continue
                }
                if text.hasPrefix("skip ") {
                    (done, begun) = (UInt64(text.dropFirst(5)), nil)
                    continue
                }
                do {
                    let report = try JSONDecoder().decode(WorldReport.self, from: line)
                    done = report.seed
                    begun = nil
                    self.take(report)
                } catch {
                    self.terminal.complain("unexpected output of a worker process: \(text)")
                }
            }
        }
    }

    private func endHanging() {
        let now = Date()
        for (pid, heard) in self.progress.withLock({ $0.workers }) where now.timeIntervalSince(heard) > Self.patience {
            kill(pid, SIGKILL)
        }
    }

    // MARK: - Output

    private func take(_ report: WorldReport) {
        let isFailure = report.broken != nil
        self.progress.withLock { progress in
            progress.saved.worlds += 1
            progress.saved.sight = report.sight.adding(progress.saved.sight ?? SightTable())
            progress.saved.events += report.events
            progress.virtualSeconds += report.virtualSeconds
            if isFailure { progress.saved.failures += 1 }
        }
        guard isFailure else { return }
        var told = self.shrunk(report)
        told.lastEvents = Array(told.lastEvents.suffix(20))
        do {
            let line = try told.json()
            self.terminal.progress("")
            self.terminal.line(line)
            if let file = self.failureFile { self.append(line, to: file) }
        } catch {
            self.terminal.complain("cannot report the failure of seed \(report.seed): \(error)")
        }
    }

    /// Shrinks a failure in a separate process. Returns it unchanged if that process crashes.
    private func shrunk(_ report: WorldReport) -> WorldReport {
        guard report.broken != "crash", report.broken != "hang" else { return report }
        var shrunk = report
        let process = self.child(["--shrink", "--seed", "\(report.seed)"])
        let output = Pipe()
        process.standardOutput = output
        process.standardError = FileHandle.nullDevice
        do {
            try process.run()
        } catch {
            return report
        }
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        if let replay = text.split(separator: "\n").last(where: { $0.hasPrefix("replay  ") }) {
            shrunk.replay = String(replay.dropFirst(8))
        }
        return shrunk
    }

    private func append(_ line: String, to file: String) {
        if !FileManager.default.fileExists(atPath: file),
            !FileManager.default.createFile(atPath: file, contents: nil)
        {
            return self.terminal.complain("cannot create \(file)")
        }
        guard let handle = FileHandle(forWritingAtPath: file) else {
            return self.terminal.complain("cannot write to \(file)")
        }
        handle.seekToEndOfFile()
        handle.write(Data((line + "\n").utf8))
        handle.closeFile()
    }

    private func save(_ saved: Saved) {
        guard let file = self.stateFile else { return }
        do {
            try JSONEncoder().encode(saved).write(to: URL(fileURLWithPath: file), options: .atomic)
        } catch {
            self.terminal.complain("cannot write \(file): \(error)")
        }
    }
}

/// Reads the standard error of a process on its own thread, so that the process never blocks.
private final class WorkerComplaints: Sendable {
    private let bytes = Mutex(Data())
    private let ended = DispatchSemaphore(value: 0)

    private static let bytesMax = 4000

    init(_ handle: FileHandle) {
        Thread.detachNewThread { [self] in
            while true {
                let more = handle.availableData
                if more.isEmpty { break }
                // Keep the beginning, which has the error message.
                self.bytes.withLock { if $0.count < Self.bytesMax { $0.append(more.prefix(Self.bytesMax)) } }
            }
            self.ended.signal()
        }
    }

    var text: String {
        _ = self.ended.wait(timeout: .now() + 5)
        return String(decoding: self.bytes.withLock { $0 }, as: UTF8.self)
    }
}
