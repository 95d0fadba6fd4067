package import Core
package import Metadata
import Replication

/// The copy of all partitions of one link that this broker leads.
///
/// Inputs collect `CopyEffect`s, which the driver takes and performs in order. `advance` then makes the requests that are
/// due. A batch passes the machine twice: in `receive`, with its whole response, and in `appended`.
///
/// `PartitionCopy` decides what the records of a partition mean. This machine decides whom to ask, and when:
///
/// | From | To | Cause |
/// |---|---|---|
/// | | unrouted | `lead` |
/// | unrouted | waiting | `leadersFound` names the partition's leader at the source |
/// | waiting | reading its tail, locating, fetching | its pause is over; its phase chooses |
/// | reading its tail | waiting | `tailRead` |
/// | fetching | appending, holding | `receive`; batches with holes are held until the source tells its retention |
/// | appending, locating | fetching | `appended`, `receive` |
/// | any with a route | waiting | our log, its followers, the disk, a schema or the report of a gap is behind, or its stage is full |
/// | any with a route | unrouted | an error on either side, a lost connection, or the copy is no longer wanted |
package struct LinkCopy {
    package private(set) var link: MirrorLink
    /// All that this machine has appended.
    package internal(set) var copied = (bytes: Int64(0), records: Int64(0))
    /// Whether commit markers wait for a release; see `CommitRounds`.
    package var stagesCommits = false

    var partitions: [TopicPartition: CopiedPartition] = [:]
    var lines: [NodeID: SourceLine] = [:]
    /// When the pause of each waiting partition ends.
    var waiting: [TopicPartition: Instant] = [:]
    var lookup = Lookup()
    var tailReads = TailReads()
    var throttle = Throttle()
    var schemas = SchemaWaits()
    var reporting = Reporting()
    var commits = Commits()
    var effects: [CopyEffect] = []
    /// Whether the driver has a client of the source.
    private(set) var hasClient = false
    private var fileReadAt: Instant?
    private var lastNumber = 0

    /// The file is read again and again, so that a new password or address needs no command.
    private static let fileInterval = Interval.seconds(5)

    package init(_ link: MirrorLink) { self.link = link }

    /// False while any partition waits, lacks its leader at the source, is paused or has failed.
    var isSteady: Bool { self.lookup.names.isEmpty && self.waiting.isEmpty }

    /// The effects of the inputs since the last call.
    package mutating func takeEffects() -> [CopyEffect] { exchange(&self.effects, with: []) }

    // MARK: - The metadata

    /// The metadata has this version of the link.
    package mutating func follow(_ link: MirrorLink, _ view: some CopyView) {
        guard link != self.link else { return }
        if link.throttle != self.link.throttle { self.throttle = Throttle() }
        if link.state != self.link.state || link.file != self.link.file { self.disconnect(view) }
        self.link = link
        for name in Array(self.partitions.keys) { self.partitions[name]?.rules.link = link }
    }

    /// This broker leads a partition of the link, or the partition's topic has changed.
    package mutating func lead(
        _ name: TopicPartition, id: TopicIDPartition, mirror: MirrorTopic, rules: CopyRules, _ view: some CopyView
    ) {
        if self.partitions[name]?.continues(as: mirror, in: rules.leaderEpoch) == true {
            self.partitions[name]?.follow(mirror, rules, time: view.time)
            if self.partitions[name]?.isWanted == false { self.unroute(name, view) }
            return
        }
        self.remove(name, view)
        let copyID = CopyID(name: name, partition: id, leaderEpoch: rules.leaderEpoch, number: self.nextNumber())
        self.partitions[name] = CopiedPartition(copyID, mirror: mirror, rules: rules, time: view.time)
        self.lookup.names.insert(name)
        self.lookup.nextAt = view.now
    }

    /// This broker no longer copies the partition.
    package mutating func remove(_ name: TopicPartition, _ view: some CopyView) {
        guard self.partitions[name] != nil else { return }
        self.unroute(name, view)
        self.commits.stagedBytes -= self.stagedBytes(of: name)
        self.partitions[name] = nil
        self.lookup.names.remove(name)
        self.schemas.forget(name)
    }

    // MARK: - The client

    /// Call it every second, and after changes of the metadata.
    package mutating func tick(_ view: some CopyView) {
        guard self.link.state == .active, self.partitions.values.contains(where: \.mirror.isFollowing) else {
            return self.disconnect(view)
        }
        let now = view.now
        self.schemas.tick(now: now)
        if self.fileReadAt.map({ now - $0 >= Self.fileInterval }) ?? true {
            self.fileReadAt = now
            self.effects.append(.readFile(self.link.file))
        }
        for node in self.leaders { self.checkReach(of: node, view) }
    }

    /// Returns whether the driver must make a client from the file, after it has performed the effects.
    ///
    /// - Parameter isNew: false if the present client was made from the same values.
    package mutating func fileRead(_ name: String, isNew: Bool, _ view: some CopyView) -> Bool {
        guard name == self.link.file, let readAt = self.fileReadAt, isNew else { return false }
        self.disconnect(view)
        self.fileReadAt = readAt
        self.hasClient = true
        return true
    }

    /// The file cannot be read. An existing client goes on.
    package mutating func fileFailed(_ name: String, _ problem: MirrorProblem) {
        if name == self.link.file, self.fileReadAt != nil, !self.hasClient { self.note(problem) }
    }

    /// Closes the client, and forgets the leaders of the source.
    package mutating func disconnect(_ view: some CopyView) {
        for node in self.leaders { self.lose(node, view) }
        precondition(self.lines.isEmpty && self.waiting.isEmpty, "a route outlives the client")
        if self.hasClient { self.effects.append(.disconnect) }
        self.hasClient = false
        self.fileReadAt = nil
        self.reporting.sourceProblem = nil
        self.lookup = Lookup(names: self.lookup.names, nextAt: view.now)
    }

    mutating func nextNumber() -> Int {
        self.lastNumber += 1
        return self.lastNumber
    }

    func checkInvariants(_ sample: Sample) {
        let routed = self.lines.mapValues(\.names)
        for (name, leader) in sample.leaders {
            if let leader {
                precondition(routed[leader]?.contains(name) == true, "a route has no line")
            } else {
                precondition(self.lookup.names.contains(name), "a partition without a route is not looked up")
                precondition(self.waiting[name] == nil, "a partition without a route waits to be fetched")
            }
        }
        precondition(sample.stagedBytes == self.commits.stagedBytes, "the size of the stages is miscounted")
        for line in self.lines.values { line.checkInvariants() }
    }
}
