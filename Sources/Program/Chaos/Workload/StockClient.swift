import Core
import Glibc

/// A program of the user that uses the cluster during a run, with its own timeouts. It prints a line for each record, whose
/// first word names the partition. On the run's thread.
final class StockClient {
    private let command: String
    private let process: NodeProcess
    private let output: Int32
    private var rest: [UInt8] = []
    private var lastLines: [ArraySlice<UInt8>: Instant] = [:]
    private var longestPause = Interval.zero

    /// A program that prints something else would otherwise fill the memory.
    private static let partitionsMax = 10_000
    private static let readBytesMax = 1 << 16

    /// - Parameter file: gets the output, and with the suffix `.errors` the errors.
    init(_ command: String, bootstrapServers: String, file: String) throws(ChaosError) {
        self.command = command
        let output = open(file, O_RDONLY | O_CREAT | O_CLOEXEC, 0o644)
        guard output >= 0 else { throw ChaosError(.file, "cannot create \(file): \(String(cString: strerror(errno)))") }
        self.output = output
        do throws(LocalClusterError) {
            self.process = try NodeProcess.startBound(
                program: "/bin/sh", arguments: ["-c", "exec 2>\"$0\"; exec \(command)", "\(file).errors"],
                logFile: file,
                environment: ["BOOTSTRAP": bootstrapServers])
        } catch {
            close(output)
            throw ChaosError(.client, error.message)
        }
    }

    var hasPrinted: Bool { !self.lastLines.isEmpty }

    /// Reads the new lines. Pauses count from `start` on.
    func read(now: Instant, since start: Instant) {
        let fresh = [UInt8](unsafeUninitializedCapacity: Self.readBytesMax) { buffer, count in
            count = max(0, Glibc.read(self.output, buffer.baseAddress, Self.readBytesMax))
        }
        var lines = (self.rest + fresh).split(separator: 0x0a, omittingEmptySubsequences: false)
        self.rest = Array(lines.removeLast().prefix(Self.readBytesMax))
        for line in lines where !line.isEmpty {
            let word = Array(line.prefix { $0 > 0x20 })[...]
            guard self.lastLines.count < Self.partitionsMax || self.lastLines[word] != nil else { continue }
            let last = self.lastLines.updateValue(now, forKey: word) ?? now
            self.longestPause = max(self.longestPause, now - max(last, start))
        }
    }

    /// Throws if the program has ended by itself.
    func checkAlive() throws(ChaosError) {
        guard !self.process.isRunning else { return }
        throw ChaosError(.client, "the client '\(self.command)' has ended; its errors are beside the logs of the nodes")
    }

    func totals(now: Instant) -> ClientTotals {
        let open = self.lastLines.values.map { now - $0 }.max() ?? .zero
        return ClientTotals(
            command: self.command, partitions: self.lastLines.count, longestPause: max(self.longestPause, open).seconds)
    }

    func stop() {
        self.process.send(signal: SIGKILL)
        _ = self.process.waitUntilEnded(seconds: 5)
        close(self.output)
    }
}
