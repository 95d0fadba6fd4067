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
        var accountedAt: Instant?
        var isConfirming = false
        var isStoringGaps = false
    }

    /// The result of one pass over all partitions, in no order.
    struct Sample {
        var progress: [PartitionProgress] = []
        var starts: [(id: CopyID, offset: Offset)] = []
        var verdicts: [CopyVerdict] = []
        var withGaps: [TopicPartition] = []
        var leaders: [(name: TopicPartition, node: NodeID?)] = []
        var stagedBytes = 0
    }

    /// Whether the driver must call `report` at this tick. The longest pause exceeds the pause between the keeper's rounds,
    /// so the reports for those rounds are enough for a large, steady link.
    package func isReportDue(now: Instant) -> Bool {
        guard self.isSteady, let last = self.reporting.accountedAt else { return true }
        return now - last >= .milliseconds(min(5 * Int64(self.partitions.count), 7000))
    }

    /// The state of the partitions that serve as leaders. It also notes what our logs have committed, and repeats refused
    /// appends. At most once a second, it samples the rates, and has gaps and failures recorded.
    package mutating func report(_ view: some CopyView) -> MirrorReport {
        for name in self.stagedNames { self.drain(name, view) }
        let sample = self.takeSample(view)
        for start in sample.starts.sorted(by: { $0.id.name < $1.id.name }) {
            self.effects.append(.followStart(start.offset, of: start.id))
        }
        self.account(sample, now: view.now)
        var report = MirrorReport()
        report.partitions = sample.progress.sorted { $0.id < $1.id }
        report.problem = self.reporting.sourceProblem ?? self.reporting.verdictProblem
        if let first = self.reporting.sourceProblem, let second = self.reporting.verdictProblem {
            report.problem = MirrorProblem("\(first); \(second)", isRefusal: first.isRefusal)
        }
        report.bytesPerSecond = self.reporting.rates.bytesPerSecond
        report.gainPerSecond = self.reporting.rates.gainPerSecond
        return report
    }

    /// Visits the partitions in place, because a lookup or a copy of each would take most of the time.
    private mutating func takeSample(_ view: some CopyView) -> Sample {
        var sample = Sample()
        let confirmations = self.lines.compactMapValues(\.answeredAt)
        let time = view.time
        var index = self.partitions.startIndex
        while index != self.partitions.endIndex {
            self.partitions.values[index].add(to: &sample, confirmations: confirmations, time: time, view)
            self.partitions.formIndex(after: &index)
        }
        return sample
    }

    private mutating func account(_ sample: Sample, now: Instant) {
        // Otherwise a client that polls the status would change the rates, and repeat requests to the source and the controller.
        if let last = self.reporting.accountedAt, now - last < .seconds(1) { return }
        self.reporting.accountedAt = now
        self.checkInvariants(sample)
        self.reporting.rates.sample(
            bytes: self.copied.bytes, lag: MirrorLag(sample.progress).lastKnownRecords, now: now)
        self.storeGaps(of: sample.withGaps)
        if sample.verdicts.isEmpty { self.reporting.verdictProblem = nil }
        guard !sample.verdicts.isEmpty, !self.reporting.isConfirming else { return }
        self.reporting.isConfirming = true
        self.effects.append(.confirm(sample.verdicts.sorted { $0.id.partition < $1.id.partition }))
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

    /// Sends the gaps of these partitions, and all unknown schemas, unless the metadata shows them.
    mutating func storeGaps(of names: [TopicPartition]) {
        guard !self.reporting.isStoringGaps else { return }
        var unstored: [TopicID: CopyGaps] = [:]
        for name in Set(names).union(self.schemas.unknown.keys).sorted() {
            guard let partition = self.partitions[name],
                let gaps = partition.unstoredGaps(unknownSchema: self.schemas.unknown[name])
            else { continue }
            let topic = partition.id.partition.topicID
            unstored[topic] = (unstored[topic] ?? CopyGaps()).merging(gaps)
        }
        guard !unstored.isEmpty else { return }
        let changes = unstored.sorted { $0.key < $1.key }.map { MirrorChange.note($0.value, topic: $0.key) }
        self.reporting.isStoringGaps = true
        self.effects.append(.storeGaps(changes))
    }
}

extension CopiedPartition {
    /// - Parameter confirmations: the times of the last responses of the source's brokers.
    fileprivate mutating func add(
        to sample: inout LinkCopy.Sample, confirmations: [NodeID: Timestamp], time: Timestamp, _ view: some CopyView
    ) {
        sample.leaders.append((self.id.name, self.route?.leader))
        sample.stagedBytes += self.stage.byteCount
        if self.hasGaps { sample.withGaps.append(self.id.name) }
        if let verdict = self.verdict { sample.verdicts.append(verdict) }
        guard let log = view.log(of: self.id) else { return }
        if let start = self.settle(log, confirmedAt: self.route.flatMap { confirmations[$0.leader] }) {
            sample.starts.append((self.id, start))
        }
        sample.progress.append(self.progress(log, time: time))
    }
}
