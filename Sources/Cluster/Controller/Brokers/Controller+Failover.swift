package import Core
import Messages
package import Metadata

/// Carries out the verdicts of `FailoverJudge`.
extension Controller {
    /// Takes the report of a broker. Returns nil if it has no use.
    package mutating func receive(_ report: LivenessReport, now: Instant) -> LivenessAnswer? {
        self.judge.receive(report, image: self.image, now: now)
    }

    /// `apus.failover.silence.ms` has changed; nil switches the early failover off.
    package mutating func failoverConfigured(_ threshold: Threshold?) {
        self.judge.configure(threshold)
        self.judge.listsChanged(self.image)
    }

    mutating func reviewBrokers(_ draft: inout RecordDraft, now: Instant) -> Verdict? {
        guard let ruling = self.judge.review(self.image, now: now) else { return nil }
        let broker = ruling.verdict.broker
        // The lists come first, so that brokers know the reason when they see the consequences.
        var causes = SuspicionCauses(self.image)
        causes.byBroker[broker] = ruling.suspected.contains(broker) ? ruling.verdict.cause : nil
        draft.set(SuspicionCauses.key, to: causes.text)
        draft.set(BrokerListConfig.suspected.rawValue, to: BrokerListConfig.text(of: ruling.suspected))
        draft.set(BrokerListConfig.demoted.rawValue, to: BrokerListConfig.text(of: ruling.demoted))
        if ruling.verdict.cause.action == .fence {
            // The process may wake up, so it keeps its session and thereby its id.
            self.awaited[broker] = self.sessions.deadline(of: broker)
            draft.fence(broker, policy: self.policy)
        }
        return ruling.verdict
    }

    /// Whether a broker that was fenced early has to stay so for now.
    func holds(_ broker: BrokerRegistration, now: Instant) -> Bool {
        guard self.suspected.contains(broker.id) else { return false }
        return self.judge.holds(broker, now: now) {
            let policy = self.policy
            var isNeeded = false
            self.image.topics.forEach { _, topic in
                guard !isNeeded else { return }
                let countMin = policy.minInsyncReplicas(of: topic, in: self.image)
                isNeeded = topic.partitions.contains {
                    (!$0.hasLeader || $0.isr.count < countMin) && $0.replicas.contains(broker.id)
                }
            }
            return isNeeded
        }
    }

    /// Moves the leaders of demoted brokers to other members of the ISR. Takes the brokers out of each ISR that keeps
    /// `min.insync.replicas` and two members.
    ///
    /// - Returns: false if there are more partitions than one tick can change.
    func demoteBrokers(_ draft: inout RecordDraft) -> Bool {
        let (demoted, policy) = (self.image.brokers(in: .demoted), self.policy)
        let partitions = self.image.partitions {
            $0.isr.count > (demoted.contains($0.leader) ? 1 : 2) && !demoted.isDisjoint(with: $0.isr)
        }
        for partition in partitions {
            guard draft.records.count < RecordDraft.userRecordsMax else { return false }
            var eligibility = draft.eligibility
            eligibility.excluded = demoted.sorted()
            guard var change = draft.change(of: partition, eligibility: eligibility, policy: policy),
                change.before.isr.contains(where: { change.eligibility.accepts($0, in: change.before) })
            else { continue }
            let surplus = change.before.isr.count - max(2, change.minInsyncReplicas)
            let leaving = change.before.isr.filter(demoted.contains).prefix(max(0, surplus))
            change.targetISR.removeAll(where: leaving.contains)
            if let record = change.record() { draft.append(.partitionChange(record)) }
        }
        return true
    }
}

extension RecordDraft {
    /// Sets a config of all brokers. An empty text removes it.
    fileprivate mutating func set(_ key: String, to text: String) {
        guard text != self.image.configuration(of: .defaultBroker)[key] ?? "" else { return }
        self.set(key, to: text.isEmpty ? nil : text, of: .defaultBroker)
    }
}
