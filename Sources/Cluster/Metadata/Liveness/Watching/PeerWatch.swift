package import Core

/// The brokers of which this one is a witness, and for how long each has not answered.
package struct PeerWatch: Sendable {
    /// The outcome of a call.
    package enum Answer: Sendable {
        case heard
        /// The broker has the early failover switched off.
        case declined
        /// The broker is one of Kafka, or an older one of Apus.
        case unsupported
        /// Its machine refuses the connection.
        case refused
        case none
    }

    private struct Subject {
        let epoch: BrokerEpoch
        /// Nil until it has answered, so that a broker that is still starting is not silent.
        var silence: Interval?
        /// False while a call is under way, and for good if the broker does not know such calls.
        var isCallable = true
        var isRefusing = false
    }

    private var subjects: [NodeID: Subject] = [:]
    /// The brokers that watch this one.
    package private(set) var witnesses: [NodeID] = []

    private static let witnessesMax = 5

    package init() {}

    /// The unfenced brokers in an order in which the zones take turns, so that each has about as many subjects.
    private static func ring(of image: MetadataImage) -> [BrokerRegistration] {
        var counts: [String?: Int] = [:]
        let ranked = image.brokerIDs.compactMap { image.brokers[$0] }.filter { !$0.isFenced }.map { broker in
            counts[broker.rack, default: 0] += 1
            return (turn: counts[broker.rack] ?? 0, broker: broker)
        }
        return ranked.sorted { ($0.turn, $0.broker.id) < ($1.turn, $1.broker.id) }.map(\.broker)
    }

    /// The brokers that watch the one at `place`: those that follow it, other zones first.
    private static func witnesses(ofPlace place: Int, in ring: [BrokerRegistration]) -> [NodeID] {
        let (others, zone) = ((1..<ring.count).lazy.map { ring[(place + $0) % ring.count] }, ring[place].rack)
        let far = Array(others.filter { $0.rack != zone }.prefix(Self.witnessesMax))
        return (far + others.filter { $0.rack == zone }.prefix(Self.witnessesMax - far.count)).map(\.id)
    }

    /// The brokers that are watched.
    package var brokers: Set<NodeID> { Set(self.subjects.keys) }

    /// The registrations of brokers have changed.
    package mutating func follow(_ image: MetadataImage, as local: NodeID) {
        let ring = Self.ring(of: image)
        var subjects: [NodeID: Subject] = [:]
        for (place, broker) in ring.enumerated() where Self.witnesses(ofPlace: place, in: ring).contains(local) {
            let known = self.subjects[broker.id]
            subjects[broker.id] = known?.epoch == broker.epoch ? known : Subject(epoch: broker.epoch)
        }
        precondition(subjects[local] == nil, "a broker is its own witness")
        self.subjects = subjects
        self.witnesses = ring.firstIndex { $0.id == local }.map { Self.witnesses(ofPlace: $0, in: ring) } ?? []
    }

    /// Counts `step` as silence, and returns the brokers to call now.
    mutating func advance(by step: Interval) -> [(id: NodeID, epoch: BrokerEpoch)] {
        var due: [(id: NodeID, epoch: BrokerEpoch)] = []
        for (id, var subject) in self.subjects.sorted(by: { $0.key < $1.key }) {
            subject.silence = subject.silence.map { $0 + step }
            if subject.isCallable { due.append((id, subject.epoch)) }
            subject.isCallable = false
            self.subjects[id] = subject
        }
        return due
    }

    package mutating func answered(_ answer: Answer, by id: NodeID, epoch: BrokerEpoch) {
        guard var subject = self.subjects[id], subject.epoch == epoch else { return }
        subject.isCallable = answer != .unsupported
        subject.isRefusing = answer == .refused
        switch answer {
        case .heard: subject.silence = .zero
        case .declined, .unsupported: subject.silence = nil
        case .refused, .none: break
        }
        self.subjects[id] = subject
    }

    var peers: [LivenessReport.Peer] {
        self.subjects.sorted { $0.key < $1.key }.compactMap { id, subject in
            subject.silence.map { LivenessReport.Peer(id: id, epoch: subject.epoch, silence: $0) }
        }
    }

    /// Whether there are peers, and not even their machines have responded for `time`.
    func areAllSilent(for time: Interval) -> Bool {
        !self.subjects.isEmpty && self.subjects.values.allSatisfy { !$0.isRefusing && $0.silence ?? .zero >= time }
    }
}
