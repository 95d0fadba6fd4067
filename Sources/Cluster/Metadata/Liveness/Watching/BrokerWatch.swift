package import Core

/// A broker's part of the failure detection: it calls its peers, probes its own disks, loops and store, and reports.
///
/// It counts time in its own ticks, and a late tick as two beats at most. So a broker that wakes from a pause finds
/// no peer silent and nothing stalled.
package struct BrokerWatch: Sendable {
    package enum Effect: Equatable, Sendable {
        /// Call a broker, and pass the outcome to `peers.answered`.
        case call(NodeID, BrokerEpoch)
        /// Ask a witness whether this broker was replaced, and pass its answer to `witnessAnswered`.
        case askWitness(NodeID)
        /// Write to a log directory and flush, then call `flushed`.
        case flush(directory: Int)
        /// Run a task on an event loop, then call `turned`.
        case ping(loop: Int)
        /// Read from the object store, then call `storeAnswered`.
        case askStore
    }

    private struct Directory {
        /// The probe under way: its start, and its age in ticks.
        var probe: (start: Instant, age: Interval)?
        var latest = Interval.zero
        var isOffline = false
    }

    package var threshold: Threshold
    package var peers = PeerWatch()
    /// The last offset of this broker's metadata.
    package var appliedOffset = Offset.unknown

    private var lastTick: Instant
    private var tickCount = 0
    private var directories: [Directory]
    /// The longest probes of the current and of the previous period.
    private var peaks = (current: Interval.zero, previous: Interval.zero)
    /// The age of each loop's ping; nil if it has none.
    private var pings: [Interval?]
    private var store = StoreWatch()
    /// The time since the controller has answered a report; nil if it takes none.
    private var controllerSilence: Interval?
    /// The offset of a witness's metadata that shows the replacement of this broker.
    private var replacedAsOf = Offset.unknown

    private static let ticksPerProbe = 3
    private static let ticksPerPeriod = 50

    package init(threshold: Threshold, directoryCount: Int, loopCount: Int, now: Instant) {
        self.threshold = threshold
        self.lastTick = now
        self.directories = Array(repeating: Directory(), count: directoryCount)
        self.pings = Array(repeating: nil, count: loopCount)
    }

    /// Call it at each multiple of the beat, and send the report afterwards.
    ///
    /// - Parameter doubtsStore: whether the broker's own requests to the object store fail or are late.
    package mutating func tick(now: Instant, doubtsStore: Bool) -> [Effect] {
        // A tick that is a little late counts as punctual. Otherwise the five after it would fall short of the threshold.
        let due = max(self.lastTick, now.roundedDown(to: self.threshold.beat))
        let time = now - due < self.threshold.times(1, over: 10) ? due : now
        let step = min(time - self.lastTick, self.threshold.times(2, over: 5))
        self.lastTick = time
        self.controllerSilence = self.controllerSilence.map { $0 + step }
        var effects = self.peers.advance(by: step).map { Effect.call($0.id, $0.epoch) }
        let isProbeDue = self.tickCount % Self.ticksPerProbe == 0
        if self.tickCount % Self.ticksPerPeriod == 0 { self.peaks = (.zero, self.peaks.current) }
        self.tickCount += 1
        for index in self.directories.indices where !self.directories[index].isOffline {
            if let probe = self.directories[index].probe {
                self.directories[index].probe?.age = probe.age + step
            } else if isProbeDue {
                self.directories[index].probe = (now, .zero)
                effects.append(.flush(directory: index))
            }
        }
        if self.mayBeReplaced { effects += self.peers.witnesses.map(Effect.askWitness) }
        let isLate = self.isFlushLate
        for index in self.pings.indices {
            if let age = self.pings[index] {
                self.pings[index] = age + step
            } else if isLate {
                self.pings[index] = .zero
                effects.append(.ping(loop: index))
            }
        }
        if self.store.advance(by: step, isDoubted: doubtsStore, mayAsk: isProbeDue) { effects.append(.askStore) }
        return effects
    }

    /// A probe has ended. A disk that answers with an error does not hang.
    package mutating func flushed(directory: Int, now: Instant) {
        guard let probe = self.directories[directory].probe else { return }
        precondition(!self.directories[directory].isOffline, "an offline directory was probed")
        let time = min(now - probe.start, probe.age + self.threshold.beat)
        self.directories[directory] = Directory(latest: time)
        self.peaks.current = max(self.peaks.current, time)
    }

    /// A directory has failed. It serves no partition any more, so it may hang.
    package mutating func tookOffline(directory: Int) { self.directories[directory] = Directory(isOffline: true) }

    package mutating func turned(loop: Int) { self.pings[loop] = nil }

    package mutating func storeAnswered(works: Bool) { self.store.answered(works: works) }

    /// - Parameter answer: nil if the controller takes no reports.
    package mutating func controllerAnswered(_ answer: LivenessAnswer?) {
        self.controllerSilence = answer == nil ? nil : .zero
        self.store.isAskedAbout = answer?.asksAboutStore == true
    }

    /// The answer to a broker that asks whether it was replaced: the last offset of `image`, or unknown if it was not.
    package static func replacement(of broker: NodeID, in image: MetadataImage) -> Offset {
        let isReplaced = image.brokers[broker]?.isFenced == true || image.brokers(in: .demoted).contains(broker)
        return isReplaced ? image.lastOffset : .unknown
    }

    /// Only the first answer counts until the metadata has caught up, so that the broker does not chase a moving offset.
    package mutating func witnessAnswered(replacedAsOf offset: Offset) {
        if self.mayBeReplaced { self.replacedAsOf = offset }
    }

    private var mayBeReplaced: Bool { self.flushWait >= self.threshold.interval && !self.missesReplacement }

    /// Whether the broker was replaced while a disk hung, and its own metadata has not caught up since.
    package var missesReplacement: Bool { self.appliedOffset < self.replacedAsOf }

    /// Whether the broker has heard neither the controller nor a peer for so long that it has probably been replaced.
    package var isIsolated: Bool {
        let time = self.threshold.times(2)
        return self.controllerSilence ?? .zero >= time && self.peers.areAllSilent(for: time)
    }

    /// While a flush is late, the witnesses pass the broker's reports on. If its metadata log hangs, it cannot learn of a
    /// new controller, and the replaced one still answers for seconds.
    package var isFlushLate: Bool { self.flushWait >= self.threshold.half }

    /// Whether to pass on the report in a peer's answer to a call. The controller takes it for a current one.
    package func relaysReport(calledAt: Instant, now: Instant) -> Bool { now - calledAt <= self.threshold.half }

    package func report(of broker: NodeID, epoch: BrokerEpoch, allowsDemotion: Bool) -> LivenessReport {
        var report = LivenessReport(broker: broker, epoch: epoch, threshold: self.threshold)
        report.allowsDemotion = allowsDemotion
        report.flushWait = self.flushWait
        report.flushTime = self.directories.reduce(.zero) { max($0, $1.latest) }
        report.flushPeak = max(report.flushWait, self.peaks.current, self.peaks.previous)
        report.loopStall = self.pings.reduce(.zero) { max($0, $1 ?? .zero) }
        report.storeOutage = self.store.outage ?? .zero
        report.isStoreConfirmed = self.store.worked(within: self.threshold.times(3, over: 2))
        report.peers = self.peers.peers
        report.beat = Int64(self.tickCount)
        return report
    }

    private var flushWait: Interval { self.directories.reduce(.zero) { max($0, $1.probe?.age ?? .zero) } }
}

/// Probes the object store. Requests cost money, so it does that only while a broker doubts the store.
private struct StoreWatch {
    var isAskedAbout = false
    /// The time since the first probe that has not succeeded.
    private(set) var outage: Interval?
    private var sinceSuccess: Interval?
    private var isWaiting = false

    /// Returns whether a probe begins.
    mutating func advance(by step: Interval, isDoubted: Bool, mayAsk: Bool) -> Bool {
        precondition(!self.isWaiting || self.outage != nil, "the wait for the store is not counted")
        self.outage = self.outage.map { $0 + step }
        self.sinceSuccess = self.sinceSuccess.map { $0 + step }
        guard mayAsk, !self.isWaiting, isDoubted || self.isAskedAbout || self.outage != nil else { return false }
        self.isWaiting = true
        self.outage = self.outage ?? .zero
        return true
    }

    mutating func answered(works: Bool) {
        self.isWaiting = false
        self.sinceSuccess = works ? .zero : nil
        if works { self.outage = nil }
    }

    func worked(within time: Interval) -> Bool { self.sinceSuccess.map { $0 <= time } ?? false }
}
