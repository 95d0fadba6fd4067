import Configuration
import Foundation
import Simulation

/// Runs some seeds and prints one line of JSON for each. `SeedSweep` starts this process.
struct SimulationWorker {
    private let seeds: ClosedRange<UInt64>
    private let narrowing: Narrowing
    private let workload: String?

    init(_ parsed: ParsedCommand) throws {
        self.narrowing = try SimulationOptions.narrowing(parsed)
        self.seeds = try SeedRange.parse(parsed)
        self.workload = SimulationOptions.workload(parsed)
    }

    func run(_ terminal: Terminal) throws -> Int32 {
        let clock = ContinuousClock()
        for seed in self.seeds {
            if let workload = self.workload, !Simulator.workloads(seed: seed).contains(workload) {
                terminal.line("skip \(seed)")
                continue
            }
            terminal.line("begin \(seed)")
            let start = clock.now
            let outcome = Simulator.run(seed: seed, options: self.narrowing)
            let seconds = start.duration(to: clock.now) / .seconds(1)
            terminal.line(try WorldReport(outcome, self.narrowing, seconds: seconds).json())
        }
        return 0
    }
}

/// Parses the value of `--seeds`.
enum SeedRange {
    static func parse(_ parsed: ParsedCommand) throws -> ClosedRange<UInt64> {
        guard let text = parsed.value("--seeds") else { return 1...1 }
        let parts = text.components(separatedBy: "..").map { UInt64($0) }
        guard parts.count == 2, let first = parts[0], let last = parts[1], first <= last, last <= Int.max else {
            throw parsed.invalid("--seeds", "two numbers as in 1..1000")
        }
        return first...last
    }
}
