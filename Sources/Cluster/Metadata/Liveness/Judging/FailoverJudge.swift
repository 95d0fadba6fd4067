package import Core

/// The controller's part of the failure detection: turns the reports of brokers into verdicts, long before a session
/// would expire.
///
/// The consequences are in the metadata, as `apus.brokers.suspected` and `apus.brokers.demoted`. The rest is not
/// replicated, so a new controller begins every probation again.
package struct FailoverJudge: Sendable {
    /// A verdict, and the lists after it.
    package struct Ruling: Equatable, Sendable {
        package let verdict: Verdict
        package let suspected: Set<NodeID>
        package let demoted: Set<NodeID>
    }

    private struct Probation {
        let epoch: BrokerEpoch?
        /// The time of the verdict.
        let start: Instant
        /// How long the broker must be without a fault, in thresholds.
        let length: Int64
        var lastFault: Instant
    }

    /// This controller's threshold; nil if the early failover is off.
    private var threshold: Threshold?
    private let sessionTimeout: Interval
    private let start: Instant
    /// The brokers that an earlier controller has found blocked.
    private let blockedAtStart: Set<NodeID>
    private var testimonies: [NodeID: Testimony] = [:]
    /// Also ended ones, because a relapse doubles the length.
    private var probations: [NodeID: Probation] = [:]
    /// When this controller has last ruled against each broker.
    private var convictions: [NodeID: Instant] = [:]
    /// The last time in which too many brokers had faults.
    private var commonFault: (start: Instant, end: Instant)?
    /// Since when an unfenced broker does not take part in demotions; nil if all do.
    private var disagreement: Instant?
    private var lastReview: Instant
    private var storeInquiryEnd: Instant
    package private(set) var nextReview = Instant.distantFuture

    /// In thresholds. A relapse doubles the length.
    package static let probationLengths: ClosedRange<Int64> = 30...600

    package init(threshold: Threshold?, sessionTimeout: Interval, image: MetadataImage, now: Instant) {
        self.threshold = threshold
        self.sessionTimeout = sessionTimeout
        self.start = now
        self.blockedAtStart = Set(SuspicionCauses(image).byBroker.filter { $0.value == .blocked }.keys)
        self.lastReview = now
        self.storeInquiryEnd = now
        self.listsChanged(image)
    }

    package mutating func configure(_ threshold: Threshold?) { self.threshold = threshold }

    package mutating func listsChanged(_ image: MetadataImage) {
        if !image.suspectedBrokers.isEmpty { self.nextReview = self.lastReview }
    }

    /// Takes a report. Returns nil if the early failover is off, or the report is not from a registered process.
    package mutating func receive(_ report: LivenessReport, image: MetadataImage, now: Instant) -> LivenessAnswer? {
        guard let threshold = self.threshold, image.brokers[report.broker]?.epoch == report.epoch else { return nil }
        let previous = self.testimony(of: report.broker, epoch: report.epoch)
        // A report that a witness has passed on can arrive after a later one.
        if report.beat >= previous?.report.beat ?? 0 {
            let testimony = Testimony(report, after: previous, now: now)
            self.testimonies[report.broker] = testimony
            if testimony.isAlarming {
                self.nextReview = min(self.nextReview, self.lastReview + threshold.times(1, over: 20))
            }
            if report.storeOutage >= threshold.half { self.storeInquiryEnd = now + threshold.interval }
        }
        return LivenessAnswer(asksAboutStore: now < self.storeInquiryEnd)
    }

    /// Returns the next verdict, if there is one. Call it at `nextReview`.
    package mutating func review(_ image: MetadataImage, now: Instant) -> Ruling? {
        self.lastReview = now
        guard let ruling = self.rule(image, now: now) else { return nil }
        let action = ruling.verdict.cause.action
        let broker = ruling.verdict.broker
        precondition(ruling.suspected.contains(broker) == (action != .acquit), "the suspects contradict the verdict")
        precondition(action != .demote || self.disagreement == nil, "a demotion needs the consent of all brokers")
        self.nextReview = now
        return ruling
    }

    /// Whether a fenced suspect has to stay fenced. `isNeeded` tells whether a partition lacks it.
    package func holds(_ broker: BrokerRegistration, now: Instant, isNeeded: () -> Bool) -> Bool {
        guard let threshold = self.threshold else { return false }
        let latest = self.testimony(of: broker.id, epoch: broker.epoch)
        // The heartbeats of a blocked broker can go on while its reports are late.
        if let latest {
            if latest.isBlocked(threshold), now - latest.time < self.sessionTimeout { return true }
        } else if self.blockedAtStart.contains(broker.id), now - self.start < threshold.times(2) {
            return true
        }
        guard let probation = self.probations[broker.id], probation.epoch == broker.epoch else { return false }
        guard now - probation.start < self.sessionTimeout else { return false }
        if let latest, latest.isFresh(at: now), now - max(latest.steadySince, probation.start) >= threshold.times(2) {
            return false
        }
        return !isNeeded()
    }

    private func testimony(of id: NodeID, epoch: BrokerEpoch) -> Testimony? {
        self.testimonies[id].flatMap { $0.report.epoch == epoch ? $0 : nil }
    }

    // MARK: - Verdicts

    private mutating func rule(_ image: MetadataImage, now: Instant) -> Ruling? {
        let (suspected, demoted) = (image.suspectedBrokers, image.brokers(in: .demoted))
        self.nextReview = .distantFuture
        if demoted.isEmpty { self.disagreement = nil }
        guard let own = self.threshold else {
            return suspected.min().map { self.acquit($0, "apus.failover.silence.ms is off", image) }
        }
        let reports = self.testimonies.values.map(\.report).filter { image.brokers[$0.broker]?.isFenced == false }
        let threshold = reports.map(\.threshold).reduce(own, max)
        // Brokers need a beat to find a new controller.
        let evidence = Evidence(
            self.testimonies, image: image, start: self.start - threshold.times(4, over: 5), now: now)
        let troubles = evidence.troubles(threshold)
        // A fault that many share reaches the threshold on one of them first.
        let doubted = evidence.troubles(Threshold(threshold.half))
        if !doubted.isEmpty || !suspected.isEmpty {
            self.nextReview = now + (doubted.keys.allSatisfy(suspected.contains) ? own.beat : own.times(1, over: 20))
        }
        for id in suspected.sorted() {
            // After a stall of this controller, reports wait in their sockets.
            let isHeard = self.testimonies[id].map { now - $0.time < threshold.times(2) } == true
            let isWell = isHeard && troubles[id] == nil && image.brokers[id]?.isFenced == false
            if let reason = self.endOfProbation(of: id, isWell: isWell, image, threshold, now: now) {
                return self.acquit(id, reason, image)
            }
        }
        self.disagreement = self.agreesToDemotions(image) ? nil : self.disagreement ?? now
        // A new broker or controller needs a moment for its first report.
        if let id = demoted.min(), let since = self.disagreement, now - since >= threshold.times(2) {
            return self.acquit(id, "a broker does not take part in demotions", image)
        }
        let troubled = Set(doubted.filter { $0.value.cause != .store }.keys).subtracting(demoted)
        guard !self.isInCommonFault(isSeen: !Self.isLocal(troubled, image), threshold, now: now) else { return nil }
        let affected = troubled.union(self.convictions.filter { now - $0.value < self.sessionTimeout }.keys)
        for (id, verdict) in troubles.sorted(by: { $0.key < $1.key }) {
            guard self.hasEffect(verdict, image), Self.isLocal(affected.union([id]), image) else { continue }
            self.convict(id, image, threshold, now: now)
            // Those that have recovered are needed in the ISRs now.
            var remaining = demoted.filter { troubles[$0] != nil || verdict.cause.action == .relieve }
            if verdict.cause.action == .demote { remaining.insert(id) }
            return Ruling(verdict: verdict, suspected: suspected.union([id]), demoted: remaining)
        }
        return nil
    }

    /// Brokers recover from a common fault one by one, and the last is not worse than the others. So the fault counts for
    /// as long again after its end, up to a session timeout.
    private mutating func isInCommonFault(isSeen: Bool, _ threshold: Threshold, now: Instant) -> Bool {
        if isSeen {
            let goesOn = self.commonFault.flatMap { now - $0.end < threshold.interval ? $0.start : nil }
            self.commonFault = (goesOn ?? now, now)
        }
        return self.commonFault.map { now <= $0.end + min($0.end - $0.start, self.sessionTimeout) } ?? false
    }

    private func hasEffect(_ verdict: Verdict, _ image: MetadataImage) -> Bool {
        switch verdict.cause.action {
        case .fence: return true
        case .relieve: return !image.suspectedBrokers.contains(verdict.broker)
        case .acquit: return false
        case .demote:
            return self.disagreement == nil && image.isActive(verdict.broker)
                && !image.brokers(in: .demoted).contains(verdict.broker)
        }
    }

    /// Other leaders would go on waiting for a follower that the controller has removed from the ISR, and add it again.
    private func agreesToDemotions(_ image: MetadataImage) -> Bool {
        image.brokers.values.allSatisfy { broker in
            let report = self.testimonies[broker.id]?.report
            return broker.isFenced || report?.epoch == broker.epoch && report?.allowsDemotion == true
        }
    }

    /// Whether so few brokers are affected that the cause is likely theirs: one, a zone, or without zones less than half.
    private static func isLocal(_ affected: Set<NodeID>, _ image: MetadataImage) -> Bool {
        guard affected.count > 1 else { return true }
        let zones = Set(affected.map { image.brokers[$0]?.rack })
        let hasZones = Set(image.brokers.values.map(\.rack)).count > 1
        return hasZones ? zones.count == 1 : affected.count * 2 < image.brokers.count
    }

    // MARK: - Probation

    private mutating func convict(_ id: NodeID, _ image: MetadataImage, _ threshold: Threshold, now: Instant) {
        precondition(image.brokers[id]?.isFenced == false, "only an unfenced broker can be convicted")
        let lengths = Self.probationLengths
        let epoch = image.brokers[id]?.epoch
        // A demoted broker that is fenced has not relapsed, but got worse.
        let isNewFault = !image.brokers(in: .demoted).contains(id)
        var length = lengths.lowerBound
        if let last = self.probations[id], last.epoch == epoch,
            now - last.lastFault < threshold.times(2 * lengths.upperBound)
        {
            length = isNewFault ? min(last.length * 2, lengths.upperBound) : last.length
        }
        precondition(lengths.contains(length), "the length of a probation is out of bounds")
        self.probations[id] = Probation(epoch: epoch, start: now, length: length, lastFault: now)
        if isNewFault { self.convictions[id] = now }
    }

    /// Why the broker is no longer suspected; nil if it still is.
    private mutating func endOfProbation(
        of id: NodeID, isWell: Bool, _ image: MetadataImage, _ threshold: Threshold, now: Instant
    ) -> String? {
        guard let broker = image.brokers[id] else { return "it is not registered" }
        var probation =
            self.probations[id]
            ?? Probation(epoch: broker.epoch, start: now, length: Self.probationLengths.lowerBound, lastFault: now)
        guard probation.epoch == broker.epoch else {
            self.probations[id] = nil
            return "it was restarted"
        }
        // An unfenced broker that has never reported takes no part.
        if !isWell, broker.isFenced || self.testimonies[id]?.report.epoch == broker.epoch { probation.lastFault = now }
        self.probations[id] = probation
        let time = now - probation.lastFault
        return time >= threshold.times(probation.length) ? "no fault for \(time.milliseconds) ms" : nil
    }

    private func acquit(_ id: NodeID, _ reason: String, _ image: MetadataImage) -> Ruling {
        Ruling(
            verdict: Verdict(id, .recovered, evidence: reason), suspected: image.suspectedBrokers.subtracting([id]),
            demoted: image.brokers(in: .demoted).subtracting([id]))
    }
}
