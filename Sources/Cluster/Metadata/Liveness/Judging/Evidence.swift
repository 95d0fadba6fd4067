import Core

/// The latest report of a broker.
struct Testimony: Sendable {
    let report: LivenessReport
    let time: Instant
    /// Since when reports have arrived without a gap.
    let steadySince: Instant
    /// Since when all probes of its disks have been slow; nil if the latest was not.
    let slowSince: Instant?

    /// - Parameter previous: the last testimony of the same broker epoch.
    init(_ report: LivenessReport, after previous: Testimony?, now: Instant) {
        self.report = report
        self.time = now
        self.steadySince = previous.flatMap { $0.isFresh(at: now) ? $0.steadySince : nil } ?? now
        self.slowSince = report.flushTime > report.threshold.half ? previous?.slowSince ?? now : nil
    }

    func isFresh(at now: Instant) -> Bool { now - self.time <= self.report.threshold.half }

    /// Whether the report has anything that may lead to a verdict.
    var isAlarming: Bool {
        let limit = self.report.threshold.half
        return max(self.report.flushWait, self.report.flushTime, self.report.storeOutage) >= limit
            || self.report.peers.contains { $0.silence >= limit }
    }

    /// Whether clients of the broker wait for a disk that hangs.
    func isBlocked(_ threshold: Threshold) -> Bool {
        self.report.flushWait >= threshold.times(3, over: 2) && self.report.loopStall >= threshold.half
    }
}

/// What the reports say about the unfenced brokers at one moment.
struct Evidence {
    private let brokers: [NodeID: BrokerRegistration]
    private let demoted: Set<NodeID>
    private let now: Instant
    /// The time of each broker's last report.
    private var heard: [NodeID: Instant] = [:]
    private var fresh: [NodeID: Testimony] = [:]
    /// By subject: its witnesses with fresh reports, in ascending order.
    private var silences: [NodeID: [(witness: NodeID, time: Interval)]] = [:]

    /// - Parameter start: when a broker without a report counts as heard.
    init(_ testimonies: [NodeID: Testimony], image: MetadataImage, start: Instant, now: Instant) {
        self.brokers = image.brokers.filter { !$0.value.isFenced }
        self.demoted = image.brokers(in: .demoted)
        self.now = now
        for id in self.brokers.keys.sorted() {
            let testimony = testimonies[id].flatMap { $0.report.epoch == self.brokers[id]?.epoch ? $0 : nil }
            self.heard[id] = testimony?.time ?? start
            guard let testimony, testimony.isFresh(at: now) else { continue }
            self.fresh[id] = testimony
            for peer in testimony.report.peers where peer.id != id && self.brokers[peer.id]?.epoch == peer.epoch {
                self.silences[peer.id, default: []].append((id, peer.silence))
            }
        }
    }

    /// What is wrong with each broker by the measure of `threshold`, whether or not it may have consequences.
    func troubles(_ threshold: Threshold) -> [NodeID: Verdict] {
        var found = self.cuts(threshold)
        for id in self.brokers.keys {
            let own = self.fresh[id].flatMap { self.disk(of: $0, threshold) }
            found[id] = self.silence(of: id, threshold) ?? own ?? found[id] ?? self.store(of: id, threshold)
            guard let verdict = found[id] else { continue }
            let isReported = verdict.cause == .silent ? self.silences[id] != nil : self.fresh[id] != nil
            precondition(isReported, "a verdict needs a fresh report of the broker or of a witness")
        }
        return found
    }

    private func silence(of broker: NodeID, _ threshold: Threshold) -> Verdict? {
        guard let heard = self.heard[broker], self.now - heard >= threshold.interval else { return nil }
        let witnesses = self.silences[broker] ?? []
        let missing = witnesses.filter { $0.time >= threshold.interval }
        guard missing.count * 2 > witnesses.count else { return nil }
        let words = missing.map { "broker \($0.witness) for \($0.time.milliseconds) ms" }.joined(separator: ", ")
        return Verdict(
            broker, .silent, evidence: "no report for \((self.now - heard).milliseconds) ms; no answer to \(words)")
    }

    private func disk(of testimony: Testimony, _ threshold: Threshold) -> Verdict? {
        let report = testimony.report
        let isHung = report.flushWait >= threshold.times(3, over: 2)
        let slowTime = testimony.slowSince.map { self.now - $0 } ?? .zero
        guard isHung || slowTime >= threshold.times(10) else { return nil }
        // A slow disk that most brokers share does not count against one of them, until it waits ten times as long.
        let others = self.fresh.values.map(\.report).filter { $0.broker != report.broker }
        let calmPeak: Int64 = max(report.threshold.half.nanoseconds, report.flushWait.nanoseconds / 10)
        let calm = others.count { $0.flushPeak.nanoseconds < calmPeak }
        guard calm * 2 > others.count || self.demoted.contains(report.broker) else { return nil }
        let waited = "a flush has waited for \(report.flushWait.milliseconds) ms"
        if testimony.isBlocked(threshold) {
            return Verdict(
                report.broker, .blocked,
                evidence: "\(waited), and a write or an event loop for \(report.loopStall.milliseconds) ms")
        }
        if isHung { return Verdict(report.broker, .hungDisk, evidence: waited) }
        let median = others.map(\.flushTime).sorted().dropFirst(others.count / 2).first ?? .zero
        guard report.flushTime.nanoseconds > median.nanoseconds * 10 else { return nil }
        return Verdict(
            report.broker, .slowDisk,
            evidence: "flushes have been slow for \(slowTime.milliseconds) ms; the last took "
                + "\(report.flushTime.milliseconds) ms, and \(median.milliseconds) ms on other brokers")
    }

    private func store(of broker: NodeID, _ threshold: Threshold) -> Verdict? {
        guard let outage = self.fresh[broker]?.report.storeOutage, outage >= threshold.times(2) else { return nil }
        let others = self.fresh.filter { $0.key != broker && self.brokers[$0.key]?.hasObjectStore == true }
        let working = others.count { $0.value.report.isStoreConfirmed }
        guard working * 2 > others.count else { return nil }
        return Verdict(
            broker, .store,
            evidence: "no answer from the object store for \(outage.milliseconds) ms, which \(working) others can use")
    }

    /// Blames broken links between reporting brokers on as few of them as possible. A broker that hears no peer is thus
    /// the suspect itself, and not believed.
    private func cuts(_ threshold: Threshold) -> [NodeID: Verdict] {
        func isSteady(_ id: NodeID) -> Bool {
            self.fresh[id].map { self.now - $0.steadySince >= threshold.interval } ?? false
        }
        var links: [NodeID: [NodeID: Interval]] = [:]
        for (subject, witnesses) in self.silences where isSteady(subject) {
            for (witness, time) in witnesses where time >= threshold.interval && isSteady(witness) {
                let longest = max(time, links[subject]?[witness] ?? .zero)
                links[subject, default: [:]][witness] = longest
                links[witness, default: [:]][subject] = longest
            }
        }
        func blame(_ entry: (key: NodeID, value: [NodeID: Interval])) -> (Int, Int, NodeID) {
            (self.demoted.contains(entry.key) ? 1 : 0, entry.value.count, entry.key)
        }
        var found: [NodeID: Verdict] = [:]
        while let (id, broken) = links.max(by: { blame($0) < blame($1) }) {
            links[id] = nil
            for other in broken.keys { links[other]?[id] = nil }
            // One link may be the first of several that are about to be reported.
            guard broken.count > 1 || broken.values.contains(where: { $0 >= threshold.times(3, over: 2) }) else {
                continue
            }
            let words = broken.sorted { $0.key < $1.key }.map { "broker \($0.key) for \($0.value.milliseconds) ms" }
            let evidence = "no contact with \(words.joined(separator: ", "))"
            // A loop that waits for the disk answers no beat.
            let flush = self.fresh[id].map { max($0.report.flushWait, $0.report.flushTime) } ?? .zero
            found[id] =
                flush < threshold.half
                ? Verdict(id, .cutOff, evidence: evidence)
                : Verdict(id, .slowDisk, evidence: "\(evidence), while a flush takes \(flush.milliseconds) ms")
        }
        return found
    }
}
