package import Core
import Metadata

/// Reports the progress, and repeats gaps and failures until the metadata shows them.
extension LinkCopy {
    struct Reporting {
        /// Why the leaders of the source cannot be found.
        var sourceProblem: MirrorProblem?
        /// Why the failures of partitions cannot be recorded.
        var verdictProblem: MirrorProblem?
        var rates = CopyRates()
        var isConfirming = false
        var isStoringGaps = false
    }

    /// Notes what our logs have committed, and repeats refused appends. Perform its effects before `report`.
    package mutating func settle(_ view: some CopyView) {
        for name in self.partitions.keys.sorted() {
            self.settle(name, view)
            if self.commits.stagedBytes > 0 { self.drain(name, view) }
        }
    }

    /// The state of the partitions that serve as leaders.
    package func report(_ view: some CopyView) -> MirrorReport {
        var report = MirrorReport()
        let time = view.time
        for partition in self.partitions.values {
            if let log = view.log(of: partition.id) { report.partitions.append(partition.progress(log, time: time)) }
        }
        report.partitions.sort { $0.id < $1.id }
        report.problem = self.reporting.sourceProblem ?? self.reporting.verdictProblem
        if let first = self.reporting.sourceProblem, let second = self.reporting.verdictProblem {
            report.problem = MirrorProblem("\(first); \(second)", isRefusal: first.isRefusal)
        }
        report.bytesPerSecond = self.reporting.rates.bytesPerSecond
        report.gainPerSecond = self.reporting.rates.gainPerSecond
        return report
    }

    /// Samples the rates, and has gaps and failures recorded. Call it every second.
    package mutating func account(_ report: MirrorReport, now: Instant) {
        self.checkInvariants()
        let lag = MirrorLag(report.partitions).lastKnownRecords
        self.reporting.rates.sample(bytes: self.copied.bytes, lag: lag, now: now)
        self.storeGaps()
        let verdicts = self.partitions.values.compactMap(\.verdict).sorted { $0.id.partition < $1.id.partition }
        if verdicts.isEmpty { self.reporting.verdictProblem = nil }
        guard !verdicts.isEmpty, !self.reporting.isConfirming else { return }
        self.reporting.isConfirming = true
        self.effects.append(.confirm(verdicts))
    }

    /// Takes the verdicts that the source has refuted. Their copies begin again.
    package mutating func verdictsChecked(_ result: Result<[CopyVerdict], MirrorProblem>, _ view: some CopyView) {
        precondition(self.reporting.isConfirming, "no verdicts are being confirmed")
        self.reporting.isConfirming = false
        switch result {
        case .failure(let problem):
            if problem != self.reporting.verdictProblem { self.effects.append(.log(.cannotCopy(problem))) }
            self.reporting.verdictProblem = problem
        case .success(let refuted):
            self.reporting.verdictProblem = nil
            for verdict in refuted {
                guard let old = self.partitions[verdict.id.name], old.verdict == verdict else { continue }
                self.remove(old.id.name, view)
                self.lead(old.id.name, id: old.id.partition, mirror: old.mirror, rules: old.rules, view)
            }
            // The broker that has named the leaders may itself be behind.
            if !refuted.isEmpty { self.disconnect(view) }
        }
    }

    /// The attempt to store gaps has ended, with or without success.
    package mutating func gapsSent() { self.reporting.isStoringGaps = false }

    mutating func note(_ problem: MirrorProblem) {
        if problem != self.reporting.sourceProblem { self.effects.append(.log(.cannotCopy(problem))) }
        self.reporting.sourceProblem = problem
    }

    mutating func storeGaps() {
        guard !self.reporting.isStoringGaps else { return }
        var unstored: [TopicID: CopyGaps] = [:]
        let affected = self.partitions.filter { $0.value.hasGaps || self.schemas.unknown[$0.key] != nil }
        for (name, partition) in affected.sorted(by: { $0.key < $1.key }) {
            guard let gaps = partition.unstoredGaps(unknownSchema: self.schemas.unknown[name]) else { continue }
            let topic = partition.id.partition.topicID
            unstored[topic] = (unstored[topic] ?? CopyGaps()).merging(gaps)
        }
        guard !unstored.isEmpty else { return }
        let changes = unstored.sorted { $0.key < $1.key }.map { MirrorChange.note($0.value, topic: $0.key) }
        self.reporting.isStoringGaps = true
        self.effects.append(.storeGaps(changes))
    }
}
