import Core

/// The rounds and merges that a new generation has overtaken, and that have not committed since.
///
/// Any job can be overtaken once. After another refusal, the next generation waits for the job, for up to twice the time
/// since the first refusal. So a job that is slower than the delete delay commits too, usually at its third attempt.
struct SlowJobs: Sendable {
    private var refusals: [Job: (first: Instant, until: Instant)] = [:]

    /// Unused files stay meanwhile, and a job may never be repeated.
    private static let waitMax = Interval.seconds(86_400)

    private enum Job: Hashable {
        case round(PartitionIndex)
        /// By its oldest file.
        case merge(TableKey)
    }

    func postponesGeneration(at now: Instant) -> Bool { self.refusals.values.contains { now < $0.until } }

    /// Ignores the work that another proposal has done.
    mutating func refused(_ proposal: TableProposal, by content: TableContent, now: Instant) {
        guard proposal.generation < content.key.generation else { return }
        var jobs: [Job] = []
        for range in proposal.ranges where range.start == content.ledger.positions[range.partition] {
            jobs.append(.round(range.partition))
        }
        if proposal.ranges.isEmpty, let key = proposal.removed.first, content.files[key] != nil { jobs = [.merge(key)] }
        for job in jobs {
            let first: Instant = self.refusals[job]?.first ?? now
            let passed: Interval = now - first
            let wait: Interval = min(passed + passed, Self.waitMax)
            self.refusals[job] = (first: first, until: now + wait)
        }
    }

    /// Forgets the jobs whose position has moved, or whose file is gone.
    mutating func committed(_ content: TableContent, after former: TableContent) {
        self.refusals = self.refusals.filter { entry -> Bool in
            switch entry.key {
            case .round(let partition): return content.ledger.positions[partition] == former.ledger.positions[partition]
            case .merge(let key): return content.files[key] != nil
            }
        }
    }
}
