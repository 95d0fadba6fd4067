import Core
import Glibc
import System

/// Runs the `apus` commands of `OperatorCommands` one after the other, and undoes its changes before it ends. On the run's
/// thread. A command may fail, because nodes do; one that undoes a change is then repeated.
final class RandomOperator {
    private let commands: OperatorCommands
    private let pause: Interval
    private let end: Instant
    private let run: RunningCluster
    private var random = SeededRandom(seed: .random(in: 0...UInt64.max))
    /// The commands that undo the changes in effect, by their kinds.
    private var undos: [Int: String] = [:]
    /// The running command, and the kind of the change that it undoes.
    private var current: (pid: Int32, command: String, undone: Int?)?
    private var nextAt = Instant(nanoseconds: 0)
    private var count = 0
    private var succeededCount = 0
    private var hasBrokenCommand = false

    private static let undoPause = Interval.milliseconds(300)
    /// The exit statuses of a command that has failed wholly or in part. Others mean wrong arguments, or a crash.
    private static let failures: [Int32] = [1 << 8, 3 << 8]

    init(_ commands: OperatorCommands, pause: Interval, until end: Instant, in run: RunningCluster) {
        self.commands = commands
        self.pause = pause
        self.end = end
        self.run = run
    }

    deinit {
        if let pid = self.current?.pid {
            kill(pid, SIGKILL)
            waitpid(pid, nil, 0)
        }
        for undo in self.undos.values.sorted() { self.run.note("the operator has ended before 'apus \(undo)'") }
    }

    /// Whether most commands have succeeded, and none has crashed or refused its arguments.
    var isSuccessful: Bool { !self.hasBrokenCommand && 2 * self.succeededCount > self.count }

    /// Returns whether the operator has ended.
    func advance() throws(ChaosError) -> Bool {
        let now = MonotonicClock.now()
        guard self.hasCommandEnded(now: now), now >= self.nextAt else { return false }
        let changes = self.commands.changes(using: &self.random)
        guard let kind = now < self.end ? changes.indices.randomElement(using: &self.random) : self.undos.keys.min()
        else {
            self.run.note("\(self.succeededCount) of the operator's \(self.count) commands have succeeded")
            return true
        }
        if let undo = self.undos[kind] {
            self.current = (try self.start(undo), undo, kind)
        } else {
            self.undos[kind] = changes[kind].undo
            self.current = (try self.start(changes[kind].command), changes[kind].command, nil)
        }
        return false
    }

    /// Writes the command and its output to the log of the operator.
    private func start(_ command: String) throws(ChaosError) -> Int32 {
        let processes = self.run.processes
        let arguments =
            command.split(separator: " ").map(String.init) + [
                "--command-config", self.run.clientFile, "--timeout", "5",
            ]
        do throws(LocalClusterError) {
            return try NodeProcess.startBound(
                program: "/bin/sh",
                arguments: [
                    "-c", #"echo "$0"; exec "$@""#, "\(self.run.secondsNow.text(places: 1)) s: \(command)",
                    processes.program.path,
                ] + arguments,
                logFile: processes.operatorLogFile
            ).pid
        } catch {
            throw ChaosError(.client, error.message)
        }
    }

    private func hasCommandEnded(now: Instant) -> Bool {
        guard let (pid, command, undone) = self.current else { return true }
        var status: Int32 = 0
        guard waitpid(pid, &status, WNOHANG) != 0 else { return false }
        self.current = nil
        // The undoing must not take a long pause for each change.
        self.nextAt = min(now + self.pause, max(self.end, now + Self.undoPause))
        self.count += 1
        if status == 0 {
            self.succeededCount += 1
            if let undone { self.undos[undone] = nil }
        } else if !Self.failures.contains(status) {
            self.hasBrokenCommand = true
            if let undone { self.undos[undone] = nil }
            self.run.note("'apus \(command)' has crashed or refused its arguments; --dir keeps operator.log")
        }
        return true
    }
}
