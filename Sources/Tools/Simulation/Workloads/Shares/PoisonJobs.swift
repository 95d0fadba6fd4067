import Assembly
import Coordination
import Core
import Metadata
import Serving
import System

/// The records that end every worker that gets to them, and what the brokers have logged about last attempts.
final class PoisonJobs {
    private struct Job: Hashable {
        let partition: String
        let offset: String
    }

    /// A healthy record that was given up in an undisturbed cluster.
    private struct Suspect {
        let job: Job
        let at: Instant
        /// Whether a response may have been lost with its member.
        let followsTurnover: Bool
    }

    private var random: SeededRandom
    private var countLeft: Int
    private var verdicts: [Job: Bool] = [:]
    private var givenUp: Set<Job> = []
    /// When a broker last reported a last attempt without the answers of all others.
    private(set) var unconfirmedAt: Instant?
    /// When a member last joined or ended.
    var turnoverAt: Instant?
    private var suspects: [Suspect] = []
    /// The latest last attempt of each record that a member has received.
    private var lastAttempts: [Job: (requestedAt: Instant, isAcceptedInTime: Bool)] = [:]

    /// Within this time, a lock ends, its response arrives, and a group has replaced a member.
    private static let settling = Interval.seconds(6)

    init(countMax: Int, random: SeededRandom) {
        self.countLeft = countMax
        self.random = random
    }

    /// Decided when a worker first gets to the record.
    func isPoison(_ offset: Offset, of partition: TopicPartition) -> Bool {
        let job = Job(partition: "\(partition)", offset: "\(offset)")
        if self.verdicts[job] == nil, self.countLeft > 0 {
            let isPoison = Int.random(in: 0..<10, using: &self.random) == 0
            self.verdicts[job] = isPoison
            if isPoison { self.countLeft -= 1 }
        }
        return self.verdicts[job] == true
    }

    var givenUpCount: Int { self.givenUp.count }

    var healthyGivenUpCount: Int { self.givenUp.count { self.verdicts[$0] != true } }

    func hasGivenUp(in partition: TopicPartition) -> Bool { self.givenUp.contains { $0.partition == "\(partition)" } }

    func isGivenUp(_ offset: Offset, of partition: TopicPartition) -> Bool {
        self.givenUp.contains(Job(partition: "\(partition)", offset: "\(offset)"))
    }

    func noteLastAttempt(_ lock: ShareLedger.Lock, of partition: TopicPartition, isAcceptedInTime: Bool) {
        self.lastAttempts[Job(partition: "\(partition)", offset: "\(lock.offset)")] = (
            lock.requestedAt, isAcceptedInTime
        )
    }

    /// A healthy record that was given up, although no member got its last attempt or that member accepted it in time.
    func violation(now: Instant) -> Violation? {
        for suspect in self.suspects {
            if let attempt = self.lastAttempts[suspect.job] {
                guard attempt.isAcceptedInTime, attempt.requestedAt <= suspect.at,
                    suspect.at - attempt.requestedAt < Self.settling
                else { continue }
            } else if suspect.followsTurnover || now - suspect.at < Self.settling {
                continue
            }
            return Violation(
                .onlyPoison, "\(suspect.job.offset) of \(suspect.job.partition) is given up without poison or a fault")
        }
        return nil
    }

    /// - Parameter isDisturbed: whether a fault or a change of leaders can have ended an attempt.
    func read(_ line: LogLine, now: Instant, isDisturbed: () -> Bool) {
        if line.event == ShareWarning.unconfirmed { self.unconfirmedAt = now }
        func field(_ name: String) -> LogValue? { line.fields.fields.first { $0.name == name }?.value }
        guard line.event == ShareWarning.givenUp, case .text(let partition) = field("partition"),
            case .text(let offset) = field("offset")
        else { return }
        let job = Job(partition: partition, offset: offset)
        self.givenUp.insert(job)
        guard self.verdicts[job] != true, !isDisturbed() else { return }
        let followsTurnover = self.turnoverAt.map { now - $0 < Self.settling } ?? false
        self.suspects.append(Suspect(job: job, at: now, followsTurnover: followsTurnover))
    }
}

/// The responses that one member has not finished. A last attempt among them must be its only record, or the member could die
/// of another one.
///
/// A fault can still end a last attempt. Such a record counts as finished only if its broker has reported it.
struct HeldJobs {
    typealias Job = (partition: TopicPartition, lock: ShareLedger.Lock)

    private struct Response {
        let jobs: [Job]
        /// The brokers that the sender knew as fenced. The sender's claims do not go to them.
        let fenced: [NodeID]
    }

    private let member: String
    private let group: SharingGroup
    private let joinedAt: Instant
    /// The leader epochs that all nodes knew when the member joined. A leader that began later may have missed a claim.
    private var epochs: [TopicPartition: LeaderEpoch] = [:]
    private var responses: [NodeID: Response] = [:]

    /// So long after its fetch, the claim for a last attempt lasts even if its broker is cut off.
    private static let claimMin = Interval.milliseconds(1500)

    init(member: String, of group: SharingGroup) {
        self.member = member
        self.group = group
        self.joinedAt = group.context.world.now
        let images = group.context.cluster.running.compactMap { $0.node?.metadata.image }
        for partition in group.topics.flatMap(\.partitions) {
            let known = Set(images.map { $0.partition(partition)?.leaderEpoch ?? .unknown })
            if known.count == 1 { self.epochs[partition] = known.first }
        }
    }

    mutating func finished(_ node: NodeID) { self.responses[node] = nil }

    mutating func received(_ jobs: [Job], from node: NodeID) {
        let brokers = self.group.context.cluster.node(node).node?.metadata.image.brokers ?? [:]
        self.responses[node] = Response(jobs: jobs, fenced: brokers.compactMap { $0.value.isFenced ? $0.key : nil })
        self.check(jobs, beside: [])
        guard self.group.poison.unconfirmedAt.map({ $0 < self.joinedAt }) ?? true else { return }
        let responses = self.responses.sorted { $0.key < $1.key }
        for (sender, response) in responses {
            let asked = responses.filter { $0.key != sender && !response.fenced.contains($0.key) }
            let others = asked.flatMap { self.stillLocked($0.value.jobs, at: $0.key) }
            self.check(self.stillLocked(response.jobs, at: sender), beside: others)
        }
    }

    /// No broker can know of records whose locks have ended.
    private func stillLocked(_ jobs: [Job], at node: NodeID) -> [Job] {
        let context = self.group.context
        guard context.cluster.node(node).node?.hasLocks(ofMember: self.member, in: self.group.id) == true else {
            return []
        }
        return jobs.filter { partition, lock in
            lock.epoch != nil && lock.epoch == self.epochs[partition]
                && context.world.now - lock.requestedAt < Self.claimMin
        }
    }

    /// In a group with dead letters, a job that a worker has released may reach the limit among others. If that delivery
    /// ends without an answer, the next one is alone.
    private func mustBeAlone(_ job: Job) -> Bool {
        let isReleased = self.group.jobs?.wasSent(.release, for: job.lock.offset, of: job.partition.partition) == true
        let limit = self.group.deliveryCountMax
        return isReleased ? job.lock.deliveryCount > limit : job.lock.deliveryCount == limit
    }

    private func check(_ jobs: [Job], beside others: [Job]) {
        let count = jobs.count + others.count
        guard count > 1, let last = jobs.first(where: { self.mustBeAlone($0) }) else { return }
        self.group.context.watch.report(
            Violation(
                .onlyPoison,
                "the last attempt of \(last.lock.offset) of \(last.partition) is one of \(count) records of its member"
            ))
    }
}
