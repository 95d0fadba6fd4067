import Configuration
import Glibc
import Simulation

// apus-simulate: whole clusters in virtual time. Exits with 1 where a invariant was broken, with 2 where it was not understood.

func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
    if parsed.has("--worker") { return try SimulationWorker(parsed).run(terminal) }
    if parsed.value("--seeds") != nil || parsed.value("--each") != nil || parsed.has("--fresh") {
        return try SeedSweep(parsed, terminal).run()
    }
    return try runOne(parsed, terminal)
}

func runOne(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
    let seed = UInt64(try parsed.integer("--seed") ?? 1)
    var narrowing = try SimulationOptions.narrowing(parsed)
    let sink: ((String) -> Void)? = parsed.has("--trace") ? { terminal.line($0) } : nil
    let clock = ContinuousClock()
    let start = clock.now
    var outcome: Outcome
    if parsed.has("--shrink") {
        guard let shrunk = Simulator.shrink(seed: seed, options: narrowing) else {
            terminal.line("seed \(seed) violates no invariant")
            return 0
        }
        (narrowing, outcome) = shrunk
    } else {
        outcome = Simulator.run(seed: seed, options: narrowing, sink: sink)
    }
    let elapsed = start.duration(to: clock.now) / .seconds(1)
    for line in WorldReport(outcome, narrowing, seconds: elapsed).lines { terminal.line(line) }
    return outcome.violation == nil ? 0 : 1
}

do {
    switch try CommandParser(SimulationOptions.declaration).parse(Array(CommandLine.arguments.dropFirst())) {
    case .show(let text): Terminal.standard.write(text)
    case .run(let parsed): exit(try run(parsed, .standard))
    }
} catch let error as CommandLineError {
    Terminal.standard.complain(error.message)
    exit(2)
} catch {
    Terminal.standard.complain("\(error)")
    exit(1)
}
