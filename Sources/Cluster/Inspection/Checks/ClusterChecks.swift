import Core
import Metadata

/// The checks of the whole cluster. What a fenced broker or a disk explains becomes a consequence of its one finding.
package struct ClusterChecks {
    private let view: ClusterView
    private let pace: Pace
    private let partitions: PartitionTally

    /// The checks of this type and of `NodeHealthChecks`.
    package static let names = [
        ProbeCheck.name, "broker", "quorum", "partitions", "isr", "disk", "compaction", "descriptors", "connections",
        "memory",
        "event-loops", "transaction", "certificate", "clock", "group", FailoverCheck.name, LossCheck.name,
        QueueCheck.name, GivenUpCheck.name, DeadLetterCheck.name, "release", PrincipalCheck.name,
    ]

    /// The checks that see a node which is down, or its effects.
    private static let outageChecks: Set = [ProbeCheck.name, "broker", "quorum", "partitions"]
    /// A voter that keeps up fetches at least twice a second.
    private static let voterBehindMilliseconds: Int64 = 3000
    /// The default interval of probes and two of their timeouts.
    private static let probeRecoveryMilliseconds: Int64 = 20_000
    private static let skewMilliseconds: UInt64 = 2000
    private static let consequencesMax = 10
    private static let shrinksMax = 5
    private static let rebalancesMax = 5

    package init(_ view: ClusterView, pace: Pace) {
        self.view = view
        self.pace = pace
        self.partitions = PartitionTally(view.image, minInsyncReplicas: view.minInsyncReplicas)
    }

    package var results: CheckResults {
        let (image, healths) = (self.view.image, self.view.healths)
        var results = CheckResults()
        results.silentBrokers = Set(image.brokers.keys).subtracting(healths.map(\.broker)).subtracting(
            self.view.notInspected)
        results.unknownChecks = Set(healths.flatMap(\.health.unknownChecks))
        let fenced = image.brokerIDs.filter { image.brokers[$0]?.isFenced == true }
        // A broker that was emptied may be stopped, and is then no longer a witness.
        let retired = image.brokers(in: .decommissioned).subtracting(self.partitions.replicaHolders).intersection(
            fenced)
        results.silentBrokers.subtract(retired)
        let down = fenced.filter { !retired.contains($0) }
        let isBlocked = down.contains { self.partitions.damage[$0]?.isBlocking == true }
        results.observations = healths.flatMap { report in
            report.health.observations.filter { seen in
                seen.check != ProbeCheck.name
                    || !isBlocked && !self.isExplained(seen, by: report.broker, fenced: fenced, down: down)
            }
        }
        let (quorum, isExplained) = self.quorum(down: down)
        if let quorum, !isExplained { results.observations.append(quorum) }
        results.observations += down.map { self.fenced($0, quorum: isExplained ? quorum : nil) }
        let hurt = Set(
            results.observations.filter { $0.check == "disk" && $0.severity == .critical }.compactMap(\.witness))
        for broker in image.brokerIDs where image.isActive(broker) {
            results.observations += [
                self.silence(of: broker), self.missingReplicas(on: broker, hasBadDisk: hurt.contains(broker)),
                self.shrinks(of: broker),
            ].compactMap(\.self)
        }
        results.observations += self.clocks + FailoverCheck.observations(in: image)
        results.observations += [self.zoneRisk, self.missingSpare, self.kafkaBesideRoles].compactMap(\.self)
        results.observations += self.formerControllers
        if let names = PrincipalCheck.observation(in: image) { results.observations.append(names) }
        results.add(self.controllers)
        self.blameDisks(in: &results.observations)
        Self.joinVolumes(in: &results.observations)
        if let loss = LossCheck.observation(in: image, at: self.view.time, pace: self.pace) {
            results.observations.append(loss)
        }
        if self.view.voters == nil { self.blameQuorum(in: &results) }
        // Nodes come back one by one.
        if let resumedAt = self.view.resumedAt, self.view.time - resumedAt < self.grace.milliseconds {
            results.heldChecks = Self.outageChecks
        }
        return results
    }

    /// A directory that has failed or hangs explains the missing replicas of its broker, and the probes that need them.
    private func blameDisks(in observations: inout [Observation]) {
        for disk in observations where disk.stopsReplicas {
            guard let broker = disk.witness else { continue }
            let isBlocking = self.partitions.damage[broker]?.isBlocking == true
            func isEffect(_ seen: Observation) -> Bool {
                seen.subject == "broker \(broker)" && ["partitions", ProbeCheck.name].contains(seen.check)
                    || isBlocking && seen.check == ProbeCheck.name && seen.severity == .critical
            }
            Self.fold(into: disk, &observations, where: isEffect)
        }
    }

    /// The directories on one volume have one finding: that of the first among the worst.
    private static func joinVolumes(in observations: inout [Observation]) {
        func rank(_ seen: Observation) -> Int { seen.stopsReplicas ? 0 : seen.severity == .critical ? 1 : 2 }
        for disk in observations.filter({ $0.volume != nil }).sorted(by: { (rank($0), $0.key) < (rank($1), $1.key) }) {
            Self.fold(into: disk, &observations) { $0.volume == disk.volume && $0.key != disk.key }
        }
    }

    /// Turns observations into consequences of `cause`, if that is still among them.
    private static func fold(
        into cause: Observation, _ observations: inout [Observation], where isEffect: (Observation) -> Bool
    ) {
        guard let index = observations.firstIndex(where: { $0.key == cause.key }) else { return }
        for effect in observations.filter(isEffect) {
            let room = Self.consequencesMax - observations[index].consequences.count
            guard room > 0 else { break }
            observations[index].consequences += (["\(effect.subject): \(effect.value)"] + effect.consequences).prefix(
                room)
            observations[index].topics = Set(observations[index].topics + effect.topics).sorted()
        }
        observations.removeAll(where: isEffect)
    }

    /// Without a controller, no broker is fenced and no ISR shrinks. So a broker that is down shows as silence, failed probes
    /// and replicas that never catch up, and these are consequences of the missing controller.
    private func blameQuorum(in results: inout CheckResults) {
        let explained = Self.outageChecks.subtracting(["quorum"])
        let effects = results.observations.filter { explained.contains($0.check) }
        results.observations.removeAll { explained.contains($0.check) }
        results.unknownChecks.formUnion(explained)
        guard let index = results.observations.firstIndex(where: { $0.check == "quorum" }) else { return }
        let shown = effects.sorted { $0.key < $1.key }.prefix(Self.consequencesMax)
        results.observations[index].consequences = shown.map { "\($0.subject): \($0.value)" }
        results.observations[index].topics = Set(shown.flatMap(\.topics)).sorted()
    }

    /// Whether a broker that is fenced or has just returned, or an outage that has just ended, explains a failed probe.
    ///
    /// Until a silent broker is fenced, probes through the others wait for it as a follower. A prober that is cut off fails
    /// to reach every broker, and reports that when it is back. The next round ends both.
    private func isExplained(_ probe: Observation, by prober: NodeID, fenced: [NodeID], down: [NodeID]) -> Bool {
        if fenced.contains(where: { $0 == prober || "\(probe.subject) ".hasPrefix("broker \($0) ") }) { return true }
        guard let since = probe.since else { return false }
        let events = down.map { self.view.events.fencedSince[$0] } + [self.view.events.lastJoin, self.view.resumedAt]
        return events.compactMap(\.self).contains {
            since <= $0 && self.view.time - $0 < Self.probeRecoveryMilliseconds
        }
    }

    /// What the controllers say of themselves. One that is down is a finding of `quorum`.
    private var controllers: CheckResults {
        var results = CheckResults()
        // Without the list of voters, no controller was asked.
        if self.view.voters == nil {
            results.silentBrokers = Set(self.view.image.controllers.keys).subtracting(self.view.image.brokers.keys)
        }
        for (id, answer) in self.view.controllers.sorted(by: { $0.key < $1.key }) {
            switch answer {
            case .health(let health, _, _): results.observations += health.observations
            case .silent: results.silentBrokers.insert(id)
            case .notInspected: break
            }
        }
        return results
    }

    private func fenced(_ broker: NodeID, quorum: Observation?) -> Observation {
        let damage = self.partitions.damage[broker] ?? PartitionTally.Damage()
        let zone = self.view.image.brokers[broker]?.rack.map { " in zone \($0)" } ?? ""
        var seen = Observation(
            check: "broker", subject: "broker \(broker)", severity: .critical, value: "the broker is down",
            cause: "Broker \(broker)\(zone) is fenced: it has stopped, or cannot reach the controller.",
            remedy:
                "Start it again. If it is lost for good, replace it; with a spare broker, run: apus brokers decommission \(broker)",
            after: damage.isUrgent ? .zero : self.pace.minutes(1))
        seen.since = self.view.events.fencedSince[broker]
        seen.consequences = damage.sentences
        if let quorum, self.view.voters?.contains(where: { $0.id == broker }) == true {
            seen.consequences.append(quorum.value)
        }
        seen.topics = damage.topics
        return seen
    }

    private func silence(of broker: NodeID) -> Observation? {
        guard case .silent(let reason) = self.view.answers[broker] else { return nil }
        return Observation(
            check: "broker", subject: "broker \(broker)", severity: .warning, value: "the broker does not report",
            cause: "It reaches the controller, but does not answer the inspector: \(reason).",
            remedy: "Check its log and its inter-broker listener. Restart it if it hangs.", after: self.pace.minutes(2))
    }

    private func missingReplicas(on broker: NodeID, hasBadDisk: Bool) -> Observation? {
        guard let damage = self.partitions.damage[broker] else { return nil }
        // A demoted broker is kept out of the ISRs, and has its own finding.
        guard damage.isBlocking || !self.view.image.brokers(in: .demoted).contains(broker) else { return nil }
        // A partition without a leader waits for a replica that is down, not for those that run.
        let isWaiting =
            damage.count == damage.offline.count
            && self.partitions.damage.contains { id, other in
                !self.view.image.isActive(id) && other.offline.count > 0
            }
        guard !isWaiting, let worst = damage.sentences.first else { return nil }
        var seen = Observation(
            check: "partitions", subject: "broker \(broker)", severity: damage.isBlocking ? .critical : .warning,
            value: worst,
            cause: "Broker \(broker) runs, but \(Wording.count(damage.count, "replica")) on it "
                + "\(damage.count == 1 ? "is" : "are") not in sync"
                + (hasBadDisk ? ", and its disk has a finding." : "."),
            remedy: "Check the disks and the network of broker \(broker), and any replication throttle. "
                + "apus topics describe --under-replicated-partitions lists the partitions.",
            after: damage.isBlocking ? self.timeToCatchUp : self.pace.minutes(5))
        seen.consequences = Array(damage.sentences.dropFirst())
        seen.topics = damage.topics
        return seen
    }

    /// Replicas need this time to join their ISRs after a broker has started.
    private var grace: Interval { max(.seconds(5), self.pace.minutes(1)) }

    /// Zero unless a broker has just started.
    private var timeToCatchUp: Interval {
        self.view.events.lastJoin.map { self.view.time - $0 < self.grace.milliseconds } == true ? self.grace : .zero
    }

    private var zoneRisk: Observation? {
        guard let value = self.partitions.atZoneRisk.sentence("at risk from the loss of one zone") else { return nil }
        var seen = Observation(
            check: "partitions", subject: "zones", severity: .warning, value: value,
            cause: "Without one of their zones, they have fewer in-sync replicas than min.insync.replicas.",
            remedy: "Spread their replicas over three zones with apus reassign, add replicas, or lower that config.",
            after: self.pace.minutes(5))
        seen.topics = self.partitions.atZoneRisk.examples.map(\.topic)
        return seen
    }

    private var missingSpare: Observation? {
        guard let value = self.partitions.withoutSpare.sentence("without a spare replica") else { return nil }
        var seen = Observation(
            check: "partitions", subject: "minimum", severity: .warning, value: value,
            cause: "With two replicas and min.insync.replicas=2, each restart stops their writes, also with acks=1.",
            remedy: "Add a third replica with apus reassign, or lower that config.", after: self.pace.minutes(5))
        seen.topics = self.partitions.withoutSpare.examples.map(\.topic)
        return seen
    }

    /// The controllers of an earlier release that have left the quorum. No other finding shows them.
    private var formerControllers: [Observation] {
        let former = self.view.image.controllers.values.filter { controller in
            !ReleaseFeature.isCurrent(controller.features)
                && self.view.voters?.contains { $0.id == controller.id } == false
        }
        return former.map(\.id).sorted().map { id in
            Observation(
                check: "release", subject: "controller \(id)", severity: .warning,
                value: "it is registered with an earlier release, and has left the quorum",
                cause: "The journal and the default min.insync.replicas wait until every registered node is upgraded.",
                remedy: "Upgrade it, or stop it and run: apus quorum unregister \(id)", after: self.pace.minutes(60))
        }
    }

    /// A controller of Kafka can join the quorum. While it is active, it also admits Kafka's brokers.
    private var kafkaBesideRoles: Observation? {
        let image = self.view.image
        guard RoleFeature.isUsed(in: image), let refusal = image.kafkaRefusal else { return nil }
        return Observation(
            check: "release", subject: "cluster", severity: .critical,
            value: "not all nodes support the roles, groups or sign-on in use",
            cause: "Such a node ignores the ACLs of groups and roles, also denials, for clients that connect to it. "
                + "The other nodes refuse sign-on, logins with groups, and new members of roles.",
            remedy: "Finish the upgrade: \(refusal).", after: .zero)
    }

    private func shrinks(of broker: NodeID) -> Observation? {
        let times = self.view.events.shrinks(of: broker, at: self.view.time)
        guard times.count >= Self.shrinksMax else { return nil }
        return Observation(
            check: "isr", subject: "broker \(broker)", severity: .warning,
            value: "it was removed from ISRs \(times.count) times in 10 minutes",
            cause: "As a follower, it falls behind by more than replica.lag.time.max.ms and catches up again.",
            remedy: "Check the disks and the network of broker \(broker).")
    }

    /// The problem of the quorum, and whether brokers that are down explain all of it.
    private func quorum(down: [NodeID]) -> (Observation?, isExplained: Bool) {
        guard let voters = self.view.voters else {
            let seen = Observation(
                check: "quorum", subject: "cluster", severity: .critical, value: "no active controller answers",
                cause: "A majority of the voters is down or cut off. No leader can be elected and no topic changed.",
                remedy: "Start the controllers that are down, and check the network between them.",
                after: self.pace.minutes(1))
            return (seen, false)
        }
        let behind = voters.filter { $0.behindMilliseconds ?? .max > Self.voterBehindMilliseconds }.map(\.id).sorted()
        guard !behind.isEmpty else { return (nil, false) }
        let names = "\(behind.count == 1 ? "voter" : "voters") \(Wording.list(behind.map(\.description)))"
        let hasNoSpare = voters.count >= 3 && voters.count - behind.count <= voters.count / 2 + 1
        let seen = Observation(
            check: "quorum", subject: "cluster", severity: hasNoSpare ? .critical : .warning,
            value: (hasNoSpare ? "the quorum has no spare voter: " : "")
                + "\(voters.count - behind.count) of \(voters.count) voters are in sync",
            cause: "The metadata log does not reach \(names)."
                + (hasNoSpare ? " One more failure stops all changes of the metadata." : ""),
            remedy: "Start or replace \(names). apus quorum describe shows how far each voter is.",
            after: self.pace.minutes(1))
        return (seen, behind.allSatisfy(down.contains))
    }

    /// Compares each clock with the median, so that a wrong clock of the inspector is the only one that is reported.
    private var clocks: [Observation] {
        let answers = self.view.answers.merging(self.view.controllers) { broker, _ in broker }
        let offsets = answers.sorted { $0.key < $1.key }.compactMap {
            id, answer -> (id: NodeID, offset: Int64)? in
            // The time of a slow answer says little.
            guard case .health(let health, let asked, let answered) = answer, (0..<1000).contains(answered - asked)
            else {
                return nil
            }
            return (id, health.time - (asked + (answered - asked) / 2))
        }
        guard offsets.count > 1 else { return [] }
        let sorted = offsets.map(\.offset).sorted()
        let middle = [sorted[(sorted.count - 1) / 2], sorted[sorted.count / 2]]
        let median = middle[0].magnitude <= middle[1].magnitude ? middle[0] : middle[1]
        func name(_ id: NodeID) -> String { "\(self.view.answers[id] == nil ? "controller" : "broker") \(id)" }
        let agreeing = offsets.filter { $0.offset.subtractingClamped(median).magnitude < Self.skewMilliseconds }
        // Without a majority, the median may be the wrong time.
        let suspects = 2 * agreeing.count > offsets.count ? [] : agreeing.map { name($0.id) }
        return offsets.compactMap { id, offset in
            let difference = offset.subtractingClamped(median)
            guard difference.magnitude >= Self.skewMilliseconds else { return nil }
            var seen = Observation(
                check: "clock", subject: name(id),
                severity: difference.magnitude >= 30_000 ? .critical : .warning,
                value: "its clock is \(Wording.duration(milliseconds: Int64(clamping: difference.magnitude))) "
                    + (difference > 0 ? "ahead of the others" : "behind the others"),
                cause: "Retention, timestamps and the expiry of tokens depend on the wall clock.",
                remedy: "Synchronize the clock of its host, for example with NTP.")
            if !suspects.isEmpty {
                seen.remedy += " No majority of the clocks agrees, so also check \(Wording.list(suspects))."
            }
            seen.witness = id
            return seen
        }
    }

    /// The groups that rebalance too often. The start of a group takes one rebalance for each member, which is not a problem.
    package static func results(of view: GroupsView) -> CheckResults {
        // The members of a share group come and go without stopping the others.
        let restless = view.groups.filter {
            !$0.isQueue && !$0.isConnect && $0.rebalances >= Self.rebalancesMax && $0.rebalances > $0.members
        }
        var results = CheckResults(
            restless.map { group in
                var seen = Observation(
                    check: "group", subject: "group \(group.id)", severity: .warning,
                    value: "\(group.rebalances) rebalances in 10 minutes",
                    cause: "The last one: \(group.lastRebalance ?? "its cause is unknown").",
                    remedy:
                        "Find out why members restart or stall. Raise max.poll.interval.ms if they are slow, or set "
                        + "group.instance.id.")
                seen.group = group.id
                return seen
            })
        if !view.isComplete { results.unknownChecks = ["group"] }
        return results
    }
}
