package import Core
package import Metadata

extension ManagementMachine {
    /// What one command of an inspection has stored.
    package struct Step: Equatable, Sendable {
        /// The findings that have fired, changed their severity or were resolved.
        package var transitions: [Finding] = []
        /// Whether the inspection has further transitions. The driver then calls `proceed`.
        package var hasMore = false
    }

    /// What waits to be sent, and the notifications that were given up.
    package struct PendingRead: Equatable, Sendable {
        package var pending = PendingNotifications()
        package var dropped: [Notification] = []
    }

    /// The most resolved findings that wait for the history: more than one inspection can resolve.
    private static let resolvedMax = 3 * FindingRoom.ruleFindingsMax
    /// A notification is given up when it is older, or when so many newer ones wait for its receiver.
    package static let notificationAgeMax: Int64 = 86_400_000
    package static let queueMax = 1000
    /// The notifications behind the oldest one that can pass it if the receiver refuses it.
    private static let passingMax = 20
    /// The transitions in one message, and their copies in one batch of the log.
    private static let (transitionsMax, copiesMax) = (50, 200)
    /// The most deletions in one command.
    private static let deletionsMax = 1000

    /// Takes the result of an inspection. A transition and its notifications are in one batch, so that neither exists
    /// without the other.
    ///
    /// - Parameter operators: the owners of rules who have AlterConfigs on the cluster now.
    package mutating func inspect(
        _ results: CheckResults, progress: InspectionProgress, receivers: [Receiver], operators: Set<AlertRule.Owner>,
        groupOwners: @escaping (String) -> Set<Account>, _ context: MachineContext
    ) -> Outcome<Step> {
        var results = results
        for (index, seen) in results.observations.enumerated() {
            guard let owner = seen.rule.flatMap({ self.rules[$0]?.owner }), !operators.contains(owner) else { continue }
            results.observations[index].tenant = owner.principal
        }
        var changed = Dictionary(
            uniqueKeysWithValues: self.tracker.take(results, open: self.open, at: context.time).map { ($0.key, $0) })
        let observed = Dictionary(results.observations.map { ($0.key, $0.severity) }, uniquingKeysWith: max)
        for (key, stored) in self.open {
            var finding = changed[key] ?? self.tracker.refreshed(stored)
            if self.isOrphan(finding) { finding.resolvedAt = max(finding.since, context.time) }
            // A finding that its rule does not see may be that of an earlier rule with this name and another owner.
            guard finding.resolvedAt != nil || finding.observation.rule == nil || observed[key] == finding.severity
            else { continue }
            // A receiver that is added again has heard nothing.
            finding.receivers.removeAll { name in !receivers.contains { $0.name == name } }
            // A silence has ended, a receiver was added, or the rule's owner has other rights.
            if finding.resolvedAt != nil || finding.receivers != stored.receivers
                || finding.isOfTenant != stored.isOfTenant
                || !self.uninformed(of: finding, receivers, at: context.time).isEmpty
            {
                changed[key] = finding
            }
        }
        var room = FindingRoom(open: self.open.values, rules: self.rules, operators: operators, owners: groupOwners)
        let due = changed.values.sorted(by: Finding.isMoreUrgent).filter { self.open[$0.key] != nil || room.admit($0) }
        self.due = due[...]
        var result = self.proceed(receivers: receivers, context)
        let ended = self.silences.values.filter { $0.endsAt <= context.time }.map(\.id).sorted()
        result.records += ended.map { Record(deleting: .silence, $0) } + [Record(.progress, "", progress)]
        return result
    }

    /// Stores further transitions of the last inspection.
    package mutating func proceed(receivers: [Receiver], _ context: MachineContext) -> Outcome<Step> {
        var (records, step, copies): ([Record], Step, Int) = ([], Step(), 0)
        var messages: [String: Notification] = [:]
        for _ in 0..<Self.transitionsMax where copies < Self.copiesMax {
            guard var finding = self.due.popFirst() else { break }
            let stored = self.open[finding.key]
            if finding.resolvedAt != nil || stored?.severity != finding.severity { step.transitions.append(finding) }
            let regraded = finding.resolvedAt == nil && finding.announced != finding.severity ? finding.receivers : []
            let recipients: [String]
            if finding.resolvedAt == nil {
                recipients = self.uninformed(of: finding, receivers, at: context.time)
                if !recipients.isEmpty {
                    (finding.announced, finding.announcements) = (finding.severity, finding.announcements + 1)
                    finding.receivers = Set(finding.receivers + recipients).sorted()
                }
                records.append(Record(.openFinding, finding.id, finding))
            } else {
                recipients = finding.receivers.filter { name in receivers.contains { $0.name == name } }
                records.append(Record(deleting: .openFinding, finding.id))
                if self.resolved.count < Self.resolvedMax {
                    records.append(Record(.resolvedFinding, finding.id, finding))
                }
            }
            for recipient in recipients {
                var message =
                    messages[recipient] ?? Notification(receiver: recipient, findings: [], createdAt: context.time)
                message.findings.append(finding)
                if regraded.contains(recipient) { message.regraded.append(finding.id) }
                messages[recipient] = message
            }
            copies += 1 + recipients.count
        }
        records += messages.sorted { $0.key < $1.key }.map { Record(.notification, $1.storedID, $1) }
        step.hasMore = !self.due.isEmpty
        return Outcome(records: records, response: step)
    }

    /// A write that changes nothing. Its commit shows that the log works.
    package func testLog() -> Outcome<NoResponse> {
        Outcome(records: [Record(.progress, "", self.progress)], response: NoResponse())
    }

    /// The ids of the open findings whose problem has ended.
    package var recovering: [String] { self.open.values.filter(self.tracker.isRecovering).map(\.id).sorted() }

    /// The cluster's own problems that have not lasted long enough to fire.
    package var pending: [Finding] { self.tracker.pending(besides: self.open) }

    package func isSilenced(_ finding: Finding, at now: Timestamp) -> Bool {
        self.silences.values.contains { $0.covers(finding.observation, at: now) }
    }

    /// The receivers that must hear of a firing finding, and have not heard of it with its severity.
    private func uninformed(of finding: Finding, _ receivers: [Receiver], at now: Timestamp) -> [String] {
        let rule = finding.observation.rule.flatMap { self.rules[$0] }
        let usesDefaults = finding.observation.rule == nil || rule?.usesDefaultReceivers == true
        let account: Account? = finding.isOfTenant ? nil : finding.observation.tenant.map { Account(of: $0) }
        func isAddressed(_ receiver: Receiver) -> Bool {
            if let account, account == Account(of: "User:\(receiver.name)") { return true }
            return usesDefaults ? receiver.isDefault : rule?.receivers.contains(receiver.name) == true
        }
        let names = receivers.filter(isAddressed).map(\.name)
            .filter { finding.announced != finding.severity || !finding.receivers.contains($0) }
        return names.isEmpty || self.isSilenced(finding, at: now) ? [] : names
    }

    // MARK: - Notifications

    /// The notifications to send. The response waits until all of them are committed.
    package func readPending(receivers: [Receiver], _ context: MachineContext) -> Outcome<PendingRead> {
        var (read, renewed) = (PendingRead(), [Notification]())
        for (receiver, queue) in self.queues.sorted(by: { $0.key < $1.key }) {
            let exists = receivers.contains { $0.name == receiver }
            let newest = queue.suffix(exists ? Self.queueMax : 0)
            let expired = newest.prefix { context.time - $0.createdAt > Self.notificationAgeMax }
            let renewals = expired.compactMap { self.renewal(of: $0, at: context.time) }
            let kept = Array(newest.dropFirst(expired.count)) + renewals
            read.dropped += queue.dropLast(newest.count - expired.count)
            renewed += renewals
            read.pending.next[receiver] = kept.first
            read.pending.later[receiver] = kept.count > 1 ? Array(kept.dropFirst().prefix(Self.passingMax)) : nil
        }
        let repeating = Set(receivers.filter { $0.format == .alertmanager }.map(\.name))
        for finding in repeating.isEmpty ? [] : self.findings where !self.isSilenced(finding, at: context.time) {
            for receiver in finding.receivers where repeating.contains(receiver) {
                read.pending.firing[receiver, default: []].append(finding)
            }
        }
        let records =
            read.dropped.map { Record(deleting: .notification, $0.storedID) }
            + renewed.map { Record(.notification, $0.storedID, $0) }
        return Outcome(records: records, response: read, isAtomic: false)
    }

    /// The part of an expired notification that is still the latest news of a firing finding; nil if there is none.
    private func renewal(of expired: Notification, at now: Timestamp) -> Notification? {
        let firing = expired.findings.filter { told in
            self.open[told.key].map { $0.id == told.id && $0.announced == told.announced } == true
        }
        return firing.isEmpty ? nil : Notification(receiver: expired.receiver, findings: firing, createdAt: now)
    }

    /// A receiver has accepted a notification. Until this is committed, another inspector sends it again.
    package func delivered(_ notification: Notification) -> Outcome<NoResponse> {
        Outcome(records: [Record(deleting: .notification, notification.storedID)], response: NoResponse())
    }

    // MARK: - Housekeeping

    /// These resolved findings are in `__apus_history`.
    package func archived(_ ids: [String]) -> Outcome<NoResponse> {
        Outcome(records: ids.map { Record(deleting: .resolvedFinding, $0) }, response: NoResponse(), isAtomic: false)
    }

    /// The reports up to this day are in `__apus_history`.
    package func reported(through date: CivilDate) -> Outcome<NoResponse> {
        var progress = self.progress
        progress.reportedThrough = date
        return Outcome(records: [Record(.progress, "", progress)], response: NoResponse())
    }

    /// Deletes the notes of deleted topics, and responds with their ids.
    ///
    /// - Parameter offset: of the metadata that `exists` consults.
    package func forgetNotes(metadataOffset offset: Offset, exists: (TopicID) -> Bool) -> Outcome<[TopicID]> {
        let gone = self.notes.values.filter { $0.existedAt <= offset && !exists($0.topic) }.map(\.topic).sorted()
            .prefix(Self.deletionsMax)
        return Outcome(
            records: gone.map { Record(deleting: .topicNote, $0.description) }, response: Array(gone), isAtomic: false)
    }
}
