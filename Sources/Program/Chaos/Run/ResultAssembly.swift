import Core

/// Computes the result of a run from the records of its clients.
struct ResultAssembly {
    private let scenario: Scenario
    private let start: Instant
    private let workloadEnd: Instant
    private let contents: RunRecord.Contents
    private let finalReader: ProcessID?

    private static let examplesMax = 5
    private static let failuresMax = 20

    /// - Parameter finalReader: the process that read all records at the end; nil if not everything could be read.
    init(
        _ scenario: Scenario, start: Instant, workloadEnd: Instant, contents: RunRecord.Contents,
        finalReader: ProcessID?
    ) {
        self.scenario = scenario
        self.start = start
        self.workloadEnd = workloadEnd
        self.contents = contents
        self.finalReader = finalReader
    }

    /// Sets all values that depend on the record. The faults are already set.
    func complete(_ result: inout RunResult) {
        result.samples = self.contents.samples
        result.notes = self.contents.notes
        for (failure, count) in self.contents.failures.sorted(by: { $0.key < $1.key }).prefix(Self.failuresMax) {
            result.notes.append(Note(at: result.workloadSeconds, text: "\(failure) (\(count) times)"))
        }
        result.workload = self.contents.totals
        result.workload.latency = Percentiles(self.contents.latencies)
        result.group = self.contents.group?.totals(ends: self.contents.acknowledgedEnds)
        result.pauses = self.contents.pauses.pauses.map { pause in
            PauseSpan(
                partition: pause.partition, from: self.seconds(pause.from),
                to: self.seconds(pause.to ?? self.workloadEnd))
        }.sorted { ($0.from, $0.partition) < ($1.from, $1.partition) }
        result.recoveries = result.faults.indices.map { fault in
            let from = result.faults[fault].from
            return Recovery(fault: fault, seconds: self.recoveries(from: from, until: self.end(of: fault, result)))
        }
        let verdict = self.verdict
        result.anomalies = Self.totals(verdict)
        if self.finalReader == nil { result.isPartlyRead = true }
        result.expectations = self.scenario.expectations.map { self.outcome(of: $0, verdict, result) }
    }

    private func seconds(_ instant: Instant) -> Double { (instant - self.start).seconds }

    private func instant(_ seconds: Double) -> Instant {
        self.start + Interval(nanoseconds: Int64(seconds * 1e9))
    }

    /// The start of the next fault, or the end of the workload.
    private func end(of fault: Int, _ result: RunResult) -> Double {
        let from = result.faults[fault].from
        let next = result.faults.map(\.from).filter { $0 > from }.min()
        return next ?? self.seconds(self.workloadEnd)
    }

    private func recoveries(from: Double, until: Double) -> [Double?] {
        self.contents.pauses.recoveries(from: self.instant(from), until: self.instant(until)).map { $0?.seconds }
    }

    // MARK: The history

    private var verdict: HistoryVerdict {
        var options = CheckOptions()
        options.hasFinalReads = self.finalReader != nil
        options.finalReader = self.finalReader
        if !self.scenario.workload.producers.isIdempotent {
            options.allowed.formUnion(AnomalyClass.allowedWithoutIdempotence)
        }
        options.detailsMax = Self.examplesMax
        return self.contents.history.check(options)
    }

    private static func totals(_ verdict: HistoryVerdict) -> [AnomalyTotal] {
        AnomalyClass.allCases.compactMap { kind in
            let count = verdict.counts.reduce(0) { $0 + ($1.kind == kind && !$1.isAllowed ? $1.count : 0) }
            guard count > 0 else { return nil }
            let examples = verdict.anomalies.filter { $0.kind == kind }.prefix(Self.examplesMax)
            return AnomalyTotal(name: kind.rawValue, count: count, examples: examples.map(\.description))
        }
    }

    // MARK: What was expected

    private func outcome(
        of expectation: Expectation, _ verdict: HistoryVerdict, _ result: RunResult
    ) -> ExpectationOutcome {
        var outcome = ExpectationOutcome(
            name: expectation.figure.rawValue, expected: expectation.text, actual: "", holds: false)
        switch expectation.figure {
        case .lost where self.finalReader == nil:
            outcome.actual = "not everything could be read"
        case .lost: Self.judge(verdict.lostCount, expectation.bound, &outcome)
        case .duplicated: Self.judge(verdict.duplicatedCount, expectation.bound, &outcome)
        case .reordered: Self.judge(verdict.reorderedCount, expectation.bound, &outcome)
        case .otherAnomalies: Self.judge(verdict.otherCount, expectation.bound, &outcome)
        case .clientErrors:
            Self.judge(result.workload.clientErrors, expectation.bound, &outcome)
        case .acknowledged:
            Self.judge(result.workload.acknowledged, expectation.bound, &outcome)
        case .leaderChanges: Self.judge(result.leaderChanges, expectation.bound, &outcome)
        case .groupSkipped: Self.judge(result.group?.skipped ?? 0, expectation.bound, &outcome)
        case .groupReadAgain: Self.judge(result.group?.readAgain ?? 0, expectation.bound, &outcome)
        case .groupRebalances: Self.judge(result.group?.rebalances ?? 0, expectation.bound, &outcome)
        case .shareSkipped: Self.judge(self.contents.unsharedCount, expectation.bound, &outcome)
        case .schemasLost: Self.judge(self.contents.unconfirmedSchemas.count, expectation.bound, &outcome)
        case .groupPauseMax: Self.judge(result.group?.longestPause, expectation.bound, &outcome)
        case .pauseMax:
            Self.judge(self.contents.pauses.longest.map(\.seconds).max(), expectation.bound, &outcome)
        case .pauseP50:
            Self.judge(Percentiles(self.contents.pauses.longest.map(\.seconds)).p50, expectation.bound, &outcome)
        case .recoveryMax:
            Self.judge(result.recoveries.map(\.longest), expectation.bound, &outcome) { $0.max }
        case .recoveryP50:
            Self.judge(result.recoveries.map(\.longest), expectation.bound, &outcome) { $0.p50 }
        case .afterHealing:
            let healed = result.faults.indices.flatMap { fault in
                result.faults[fault].to.map { self.recoveries(from: $0, until: self.end(of: fault, result)) } ?? [nil]
            }
            Self.judge(healed, expectation.bound, &outcome) { $0.max }
        }
        return outcome
    }

    private static func judge(_ count: Int, _ bound: Expectation.Bound, _ outcome: inout ExpectationOutcome) {
        outcome.actual = "\(count)"
        switch bound {
        case .exactly(let expected): outcome.holds = count == expected
        case .atLeast(let least): outcome.holds = count >= least
        case .below: preconditionFailure("a count has no time for its bound")
        }
    }

    private static func judge(_ seconds: Double?, _ bound: Expectation.Bound, _ outcome: inout ExpectationOutcome) {
        guard case .below(let limit) = bound else { preconditionFailure("a time is below a bound") }
        outcome.actual = seconds.map(Self.text) ?? "never"
        outcome.holds = seconds.map { $0 < limit.seconds } ?? false
    }

    private static func judge(
        _ recoveries: [Double?], _ bound: Expectation.Bound, _ outcome: inout ExpectationOutcome,
        _ figure: (Percentiles) -> Double
    ) {
        let all = recoveries.compactMap(\.self)
        self.judge(all.count == recoveries.count ? figure(Percentiles(all)) : nil, bound, &outcome)
    }

    /// Seconds to the millisecond: `0.412 s`.
    static func text(_ seconds: Double) -> String {
        let milliseconds = Int((seconds * 1000).rounded())
        return "\(milliseconds / 1000).\((milliseconds % 1000).padded(to: 3)) s"
    }
}
