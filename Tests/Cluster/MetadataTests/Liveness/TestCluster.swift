import Core
import Messages

@testable import Metadata

let second = Threshold(.seconds(1))

/// An image with unfenced brokers that have the ids from 1 on, and these zones.
func image(zones: [String?]) throws -> MetadataImage {
    var image = MetadataImage()
    for (index, zone) in zones.enumerated() {
        let broker = BrokerRegistration(
            id: NodeID(Int32(index + 1)), epoch: 7, incarnationID: .zero, rack: zone, isFenced: false)
        try image.apply(.registerBroker(broker.record), at: Offset(Int64(index)), epoch: 1)
    }
    return image
}

/// A judge, and brokers that all watch each other. It carries out the rulings.
struct TestCluster {
    var judge: FailoverJudge
    var metadata: MetadataImage
    var now = Instant(nanoseconds: 0)
    /// Brokers that send no reports.
    var mute: Set<NodeID> = []
    /// Whether the first broker gets no answer from the second.
    var isCut: (NodeID, NodeID) -> Bool = { _, _ in false }
    var edit: (inout LivenessReport) -> Void = { _ in }
    private var silences: [[NodeID]: Interval] = [:]

    init(zones: [String?] = ["a", "b", "c"]) throws {
        self.metadata = try image(zones: zones)
        self.judge = FailoverJudge(threshold: second, sessionTimeout: .seconds(9), image: self.metadata, now: self.now)
        _ = try self.run(for: 2000)
    }

    mutating func freeze(_ brokers: Set<NodeID>) {
        self.mute = brokers
        self.isCut = { brokers.contains($1) }
    }

    /// Returns the verdicts as "milliseconds broker cause".
    mutating func run(for milliseconds: Int64) throws -> [String] {
        var verdicts: [String] = []
        for elapsed in stride(from: 200, through: milliseconds, by: 200) {
            self.now = self.now + second.beat
            for id in self.metadata.brokerIDs where !self.mute.contains(id) { self.report(id) }
            while self.judge.nextReview <= self.now, let ruling = self.judge.review(self.metadata, now: self.now) {
                verdicts.append("\(elapsed) \(ruling.verdict.broker) \(ruling.verdict.cause.rawValue)")
                try self.carryOut(ruling)
            }
        }
        return verdicts
    }

    mutating func change(_ id: NodeID, _ change: (inout BrokerRegistration) -> Void) throws {
        guard var broker = self.metadata.brokers[id] else { return }
        change(&broker)
        try self.apply(.registerBroker(broker.record))
    }

    mutating func replaceController() {
        self.judge = FailoverJudge(threshold: second, sessionTimeout: .seconds(9), image: self.metadata, now: self.now)
    }

    mutating func report(_ id: NodeID) {
        var report = LivenessReport(broker: id, epoch: self.metadata.brokers[id]?.epoch ?? .unknown, threshold: second)
        for peer in self.metadata.brokerIDs where peer != id {
            let silence = self.isCut(id, peer) ? self.silences[[id, peer], default: .zero] + second.beat : .zero
            self.silences[[id, peer]] = silence
            report.peers.append(LivenessReport.Peer(id: peer, epoch: 7, silence: silence))
        }
        self.edit(&report)
        _ = self.judge.receive(report, image: self.metadata, now: self.now)
    }

    private mutating func carryOut(_ ruling: FailoverJudge.Ruling) throws {
        var causes = SuspicionCauses(self.metadata)
        causes.byBroker[ruling.verdict.broker] = ruling.verdict.cause
        let configs: [(String, String?)] = [
            (SuspicionCauses.key, causes.text),
            (BrokerListConfig.suspected.rawValue, BrokerListConfig.text(of: ruling.suspected)),
            (BrokerListConfig.demoted.rawValue, BrokerListConfig.text(of: ruling.demoted)),
        ]
        for (name, value) in configs {
            var record = ConfigRecord()
            record.resourceType = ConfigResource.Kind.broker.rawValue
            record.name = name
            record.value = value
            try self.apply(.config(record))
        }
        if ruling.verdict.cause.action == .fence { try self.change(ruling.verdict.broker) { $0.isFenced = true } }
    }

    private mutating func apply(_ record: MetadataRecord) throws {
        try self.metadata.apply(record, at: self.metadata.lastOffset + 1, epoch: 1)
    }
}
