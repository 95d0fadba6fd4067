package import Core
package import Metadata

/// The next step of a reversal, at the cluster that becomes the source.
///
/// | Phase | Step | Next phase |
/// |---|---|---|
/// | none, undone | `begin` | switching |
/// | switching | `takeOver` until all topics are promoted, then `endLink` and `finish` | done |
/// | switching, with no topic promoted | `beginUndo` | undoing |
/// | undoing, undone | `release` | undone |
package enum ReversalPlan: Equatable, Sendable {
    case begin, takeOver, endLink, finish, done, beginUndo, release

    /// Producers cannot write while the copy catches up, so a reversal begins only with less lag than this.
    private static let lagMax = Interval.seconds(5)

    /// - Parameter followed: the id of the reversal that this command has worked on. It never begins a second one.
    package static func next(_ link: MirrorLink, topics: [MirrorTopic.State], followed: Int64?) throws(TurnHalt)
        -> ReversalPlan
    {
        let phase = link.reversal?.phase ?? .undone
        if let followed, followed != link.reversal?.id || phase == .undone {
            throw .refusal("another command has undone or replaced this reversal")
        }
        if phase == .done { return .done }
        switch link.state {
        case .paused: throw .refusal("the mirror is paused; resume it first")
        case .turning: throw .refusal("this cluster is becoming the mirror; finish that failback or reversal first")
        case .ended:
            guard phase == .switching else { throw Self.promoted(link) }
            return .finish
        case .active: break
        }
        if phase == .undoing { throw .refusal("a reversal is being undone; finish that with --undo first") }
        if phase == .switching { return topics.allSatisfy { $0 == .promoted } ? .endLink : .takeOver }
        guard !topics.contains(.promoted) else { throw Self.promoted(link) }
        guard !topics.isEmpty else { throw .refusal("the mirror has no topics yet; see 'apus mirror status'") }
        return .begin
    }

    /// The next step of an undo.
    package static func undo(_ link: MirrorLink, topics: [MirrorTopic.State]) throws(TurnHalt) -> ReversalPlan {
        switch link.reversal?.phase {
        case nil: throw .refusal("the mirror has no reversal to undo; run the command where the reversal began")
        case .done?: throw .refusal("the reversal is done; to go back, run 'apus mirror reverse' on the other side")
        case .switching?:
            guard link.state != .ended, !topics.contains(.promoted) else {
                throw .refusal("topics are writable here already; continue the reversal, then reverse again")
            }
            return .beginUndo
        case .undoing?, .undone?:
            guard link.state != .ended else { throw Self.promoted(link) }
            return .release
        }
    }

    /// Throws if a topic has failed, or is too far behind to begin.
    package static func check(_ topics: [MirrorStatus.Topic], isBeginning: Bool) throws(TurnHalt) {
        try TurnHalt.require(none: topics.compactMap(\.failure), isRefusal: true)
        guard isBeginning else { return }
        let behind = topics.filter { $0.lag.records == nil || $0.lag.behind >= Self.lagMax }
        let reasons = behind.map { Difference($0.name, nil, $0.problem ?? "its lag is unknown, or more than 5 s") }
        try TurnHalt.require(none: reasons, isRefusal: false)
    }

    /// The moves that promote the topics. Throws until all copies are complete.
    ///
    /// - Parameter stopped: the source's topics with their final ends.
    package static func takeovers(of topics: [MirrorStatus.Topic], stopped: [TurnedTopic], id: Int64, now: Instant)
        throws(TurnHalt) -> [MovedTopic]
    {
        var ends: [String: [Offset?]] = [:]
        for topic in stopped { ends[topic.name] = topic.partitions.map { $0.ownEnd } }
        if let topic = topics.first(where: { ends[$0.name] == nil }) {
            throw .delay("the source has not stopped it", topic: topic.name)
        }
        var check = PromotionCheck(isSourceStopped: true)
        try TurnHalt.require(none: check.differences(topics, source: ends, now: now), isRefusal: false)
        return topics.map { $0.promoted(by: .takeOver(ends: check.sumOfEnds(of: $0.name), reversal: id)) }
    }

    private static func promoted(_ link: MirrorLink) -> TurnHalt {
        .refusal(
            "topics of the mirror are promoted; once all are, run 'apus mirror failback \(link.name)' at the old "
                + "source, and after that 'apus mirror reverse' there")
    }
}
