import Core
import Messages
import Metadata

/// The changes of links and of the states of their topics. A broker repeats a change if the response is lost, so a
/// change that was already made succeeds.
extension RecordDraft {
    func link(_ id: Int64) throws(ControllerError) -> MirrorLink {
        guard let link = self.image.mirrorLink(id: id) else {
            throw ControllerError(.resourceNotFound, "the mirror was deleted")
        }
        return link
    }

    func activeLink(_ id: Int64) throws(ControllerError) -> MirrorLink {
        let link = try self.link(id)
        guard link.state == .active else { throw ControllerError(.policyViolation, "the mirror is \(link.state)") }
        return link
    }

    mutating func createLink(_ link: MirrorLink) throws(ControllerError) {
        guard self.image.mirrorLink(named: link.name)?.id != link.id else { return }
        // A link that this release cannot read keeps its name, and counts against the limit.
        let keys = self.image.configuration(of: MirrorLink.resource).keys
        guard !keys.contains(link.key) else {
            throw ControllerError(.duplicateResource, "mirror '\(link.name)' exists already")
        }
        guard keys.count < MirrorLink.countMax else {
            throw ControllerError(.policyViolation, "a cluster has at most \(MirrorLink.countMax) mirrors; delete one")
        }
        try self.checkBrokersCanMirror()
        if link.isExtended { try self.checkNodesCanTurn() }
        try self.appendUnlessTooLong(link.record)
    }

    mutating func replaceLink(_ old: MirrorLink, by new: MirrorLink) throws(ControllerError) {
        let current = try self.link(new.id)
        guard current != new else { return }
        guard current == old, old.name == new.name else {
            throw ControllerError(.policyViolation, "the mirror was changed meanwhile; try again")
        }
        if new.state == .ended { try self.checkTopicsArePromoted(of: new) }
        try self.checkTurn(from: old, to: new)
        try self.appendUnlessTooLong(new.record)
    }

    mutating func deleteLink(_ id: Int64) throws(ControllerError) {
        guard let link = self.image.mirrorLink(id: id) else { return }
        if link.isReversing, link.state != .ended, !self.image.mirrorTopics(of: link.name).isEmpty {
            throw ControllerError.reversing
        }
        try self.checkTopicsArePromoted(of: link)
        self.removeLink(link)
    }

    /// Its topics become ordinary ones, whatever their states are.
    mutating func removeLink(_ link: MirrorLink) {
        for (topic, _) in self.image.mirrorTopics(of: link.name) {
            self.set(MirrorTopic.key, to: nil, of: .topic(topic.name))
        }
        self.set(RegistryMark.mirroredKey, to: "00", of: LossReportStore.resource)
        // The link is deleted last, so that the deletion can be repeated if only its first batches were committed.
        self.set(link.key, to: nil, of: MirrorLink.resource)
    }

    mutating func move(_ moved: MovedTopic, of link: MirrorLink, at time: Timestamp) throws(ControllerError) {
        guard let topic = self.image.topic(id: moved.id), let mirror = self.image.mirrorTopic(named: topic.name),
            mirror.link == link.name
        else { throw ControllerError(.unknownTopicID, "the topic was deleted here") }
        guard var next = mirror.moved(by: moved.move, cause: moved.cause, at: time) else {
            guard mirror.cuts.isEmpty else {
                throw ControllerError(.policyViolation, "the topic is being cut; run 'apus mirror failback' again")
            }
            let cause = mirror.reason.map { "has failed: \($0)" } ?? "is \(mirror.state)"
            throw ControllerError(.policyViolation, "the topic \(cause)")
        }
        guard next != mirror else { return }
        try link.checkAllows(moved.move)
        if case .cut = moved.move { return try self.beginCuts(of: topic, as: next) }
        if case .endCut(let cuts) = moved.move { try self.keepMissedCuts(cuts, of: topic) }
        // The logs of an abandoned failback may end with records that the source never had.
        if next.state == .promoted, !(link.state == .turning && mirror.isTurning) {
            next.sharedEnds = Array(moved.sharedEnds.prefix(topic.partitions.count))
        }
        try self.update(next, ofTopic: topic.name)
    }

    mutating func addGaps(_ gaps: CopyGaps, to id: TopicID) throws(ControllerError) {
        guard let name = self.image.topic(id: id)?.name, var mirror = self.image.mirrorTopic(named: name) else {
            return
        }
        mirror.gaps = mirror.gaps.merging(gaps)
        try self.update(mirror, ofTopic: name)
    }

    /// Stores the state of a mirror topic if it has changed. The last `sharedEnds` and `seenStarts` are dropped if they do not
    /// fit. That leaves room for the gaps, for which a copy waits. See `CopyGaps.lateStartAt` for a copy without a start.
    mutating func update(_ mirror: MirrorTopic, ofTopic name: String) throws(ControllerError) {
        let before = self.image.mirrorTopic(named: name)
        precondition(before?.link == mirror.link, "a mirror topic never changes its link")
        precondition(before?.state != .promoted || mirror.state == .promoted, "only `stop` ends a promotion")
        precondition(mirror.cuts.isEmpty || mirror.state == .stopped, "only a stopped topic is cut")
        guard mirror != before else { return }
        var fitting = mirror
        while !fitting.sharedEnds.isEmpty || !fitting.seenStarts.isEmpty {
            let excess = (fitting.record(topic: name).value?.utf8.count ?? 0) - Int(Int16.max)
            guard excess > 0 else { break }
            // An offset has at most 20 hexadecimal digits.
            let count: Int = excess / 20 + 1
            if fitting.sharedEnds.isEmpty {
                fitting.seenStarts.removeLast(min(fitting.seenStarts.count, count))
            } else {
                fitting.sharedEnds.removeLast(min(fitting.sharedEnds.count, count))
            }
        }
        guard fitting != before else { return }
        try self.appendUnlessTooLong(fitting.record(topic: name))
    }

    /// The records of one more topic must fit into the batch.
    func checkRoomForTopic() throws(ControllerError) {
        guard self.records.count <= Self.userRecordsMax / 2 else {
            throw ControllerError(.throttlingQuotaExceeded, "it waits for the topics before it")
        }
    }

    func checkBrokersCanMirror() throws(ControllerError) {
        guard let broker = MirrorFeature.lacking(in: self.image).first else { return }
        throw ControllerError(.policyViolation, MirrorFeature.refusal(for: broker))
    }

    private func checkTopicsArePromoted(of link: MirrorLink) throws(ControllerError) {
        for (topic, mirror) in self.image.mirrorTopics(of: link.name) where mirror.state != .promoted {
            throw ControllerError(
                .policyViolation,
                "topic '\(topic.name)' is still a mirror; promote the topics or fail them over, or pause the mirror "
                    + "and delete them")
        }
    }

    mutating func appendUnlessTooLong(_ record: ConfigRecord) throws(ControllerError) {
        if let tooLong = Controller.valueTooLong([record.name: record.value ?? ""]) { throw tooLong }
        self.append(.config(record))
    }
}
