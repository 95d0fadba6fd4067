package import Core

/// The checks that a node runs on its own samples. It keeps the trends, so they survive a change of the inspector.
package struct NodeHealthChecks: Sendable {
    private let node: NodeID
    private let role: String
    private let pace: Pace
    private var disks = DiskCheck()
    private var start: (time: Instant, totals: NodeSample.Totals)?
    /// The late transactions of the last examination, with the time at which each was first seen.
    private var late: [TopicPartition: (firstOffset: Offset, since: Instant)] = [:]

    /// The most transactions that one broker reports, the hanging ones first.
    private static let transactionsMax = 20
    /// The most stray directories that a finding names.
    private static let unknownLogsMax = 10
    private static let day: Int64 = 86_400_000

    package init(broker: NodeID, pace: Pace) {
        (self.node, self.role, self.pace) = (broker, "broker", pace)
    }

    /// For a node that is only a controller.
    package init(controller: NodeID, pace: Pace) {
        (self.node, self.role, self.pace) = (controller, "controller", pace)
    }

    package mutating func examine(_ sample: NodeSample, now: Instant, time: Timestamp) -> BrokerHealth {
        self.disks.take(sample, now: now)
        if self.start == nil { self.start = (now, sample.totals) }
        var health = BrokerHealth(time: time)
        for directory in sample.directories {
            let disk = self.disks.observation(of: directory, on: self.subject, sample, now: now, pace: self.pace)
            health.observations += [disk, self.compaction(in: directory), self.unknownLogs(in: directory)].compactMap(
                \.self)
            guard let (total, usable) = directory.volume else { continue }
            health.disks.append(
                DiskForecast(
                    broker: self.node, path: directory.path, totalBytes: total, usableBytes: usable,
                    millisecondsLeft: self.disks.timeLeft(of: directory, now: now)))
        }
        health.observations += self.limits(sample) + self.certificates(sample, at: time)
        health.observations += IncidentCheck.observations(
            of: sample.incidents, on: self.subject, at: time, pace: self.pace)
        health.observations += self.lasting(sample.transactions, now: now)
            .sorted { $0.isHanging != $1.isHanging ? $0.isHanging : $0.partition < $1.partition }
            .prefix(Self.transactionsMax).map { Self.observation(of: $0, at: time) }
        for index in health.observations.indices { health.observations[index].witness = self.node }
        health.advice = self.advice(sample, now: now)
        health.logBytes = sample.topicBytes.values.reduce(0, +)
        return health
    }

    private var subject: String { "\(self.role) \(self.node)" }

    /// Producers set the timestamps, so a healthy transaction with old records looks late too, but it ends within its timeout.
    private mutating func lasting(_ transactions: [NodeSample.Transaction], now: Instant) -> [NodeSample
        .Transaction]
    {
        let before = exchange(&self.late, with: [:])
        return transactions.filter { transaction in
            let since =
                before[transaction.partition].flatMap { $0.firstOffset == transaction.firstOffset ? $0.since : nil }
                ?? now
            self.late[transaction.partition] = (transaction.firstOffset, since)
            return transaction.isHanging || now - since >= self.pace.minutes(15)
        }
    }

    private func compaction(in directory: NodeSample.Directory) -> Observation? {
        guard directory.uncompactableLogs > 0 else { return nil }
        return Observation(
            check: "compaction", subject: "\(self.subject) directory \(directory.path)", severity: .warning,
            value: "\(Wording.count(directory.uncompactableLogs, "log")) cannot be compacted",
            cause: "Their last compaction failed, so they keep growing. The broker's log names them and the error.",
            remedy: "Replace these replicas: move them to another broker with apus reassign.")
    }

    private func unknownLogs(in directory: NodeSample.Directory) -> Observation? {
        guard !directory.unknownLogs.isEmpty else { return nil }
        let shown = directory.unknownLogs.prefix(Self.unknownLogsMax)
        var seen = Observation(
            check: LossCheck.name, subject: "\(self.subject) directory \(directory.path)", severity: .warning,
            value: "it has \(Wording.count(directory.unknownLogs.count, "log")) that the metadata lacks",
            cause: "After a recovery of the quorum, these stray directories may have the only copy of their records.",
            remedy: "Save their records with apus dump-log. Then delete the directories, or move them away.")
        seen.consequences = shown.map { "\(Wording.partition($0)): this log is not served" }
        seen.topics = Set(shown.map(\.topic)).sorted()
        return seen
    }

    private func limits(_ sample: NodeSample) -> [Observation] {
        let clients =
            sample.topClients.isEmpty ? "" : " The most connections are from \(Wording.list(sample.topClients))."
        func observation(_ check: String, _ use: NodeSample.Use?, cause: String, remedy: String) -> Observation? {
            guard let use, use.isNearLimit else { return nil }
            let amounts = [use.used, use.limit].map { check == "memory" ? Wording.bytes($0) : Wording.digits($0) }
            return Observation(
                check: check, subject: self.subject, severity: use.share >= 0.95 ? .critical : .warning,
                value: "\(amounts[0]) of \(amounts[1]) in use (\(Wording.percent(use.share)))", cause: cause + clients,
                remedy: remedy)
        }
        let loops = Observation(
            check: "event-loops", subject: self.subject, severity: .warning,
            value: "an event loop is \(Wording.percent(sample.loopShare)) busy",
            cause: "Requests arrive almost as fast as the \(self.role) handles them, so their latency rises.",
            remedy: "Set quotas for the busiest clients, or add processors or brokers.", after: self.pace.minutes(5))
        return [
            observation(
                "descriptors", sample.descriptors, cause: "Connections and log files each need a file descriptor.",
                remedy: "Raise the limit of open files of the process, or close connections."),
            observation(
                "connections", sample.connections,
                cause: "At the limit, the \(self.role) accepts no further connections.",
                remedy:
                    "Find clients that do not close their connections, or raise max.connections and the limit of open files."
            ),
            observation(
                "memory", sample.memory, cause: "At the limit, the system ends the process.",
                remedy: "Give the \(self.role) more memory, or fewer partitions and connections."),
            sample.loopShare >= 0.8 ? loops : nil,
        ].compactMap(\.self)
    }

    private func certificates(_ sample: NodeSample, at time: Timestamp) -> [Observation] {
        sample.certificates.sorted { $0.key < $1.key }.compactMap { listener, expiry in
            let left = expiry - time
            guard left <= 30 * Self.day else { return nil }
            return Observation(
                check: "certificate", subject: "\(self.subject) listener \(listener)",
                severity: left <= 7 * Self.day ? .critical : .warning,
                value: left > 0
                    ? "the certificate expires in \(Wording.duration(milliseconds: left))"
                    : "the certificate has expired",
                cause: "Clients and brokers refuse a listener if its certificate, or an intermediate one, has expired.",
                remedy:
                    "Renew the one that expires first, and replace the key store. The \(self.role) needs no restart.")
        }
    }

    private static func observation(of transaction: NodeSample.Transaction, at time: Timestamp) -> Observation {
        let partition = transaction.partition
        let abort =
            "apus transactions abort --topic \(Wording.topic(partition.topic)) --partition \(partition.partition) "
            + "--start-offset \(transaction.firstOffset)"
        var seen = Observation(
            check: "transaction", subject: "partition \(Wording.partition(partition))",
            severity: transaction.isHanging ? .critical : .warning,
            value: "a transaction of producer \(transaction.producer) "
                + (transaction.isHanging ? "hangs" : "is open past its timeout"),
            cause: "It last wrote \(Wording.duration(milliseconds: time - transaction.lastWrittenAt)) ago"
                + (transaction.isHanging ? ", and no coordinator knows it" : "")
                + ". Tables and consumers with read_committed cannot pass offset \(transaction.firstOffset).",
            remedy: transaction.isHanging ? "Run: \(abort)" : "If its coordinator does not end it, run: \(abort)")
        seen.topics = [partition.topic]
        return seen
    }

    /// Advice from the averages since the start.
    private func advice(_ sample: NodeSample, now: Instant) -> [Advice] {
        var advice: [Advice] = []
        if !sample.oldClients.isEmpty {
            advice.append(
                Advice(
                    kind: "old_clients",
                    text: "Broker \(self.node) serves clients that Kafka 4 no longer supports: "
                        + "\(Wording.list(sample.oldClients)). Upgrade them."))
        }
        guard let start = self.start, now - start.time >= self.pace.minutes(5) else { return advice }
        let seconds = max(1, (now - start.time).milliseconds / 1000)
        let (batches, bytes) = (
            sample.totals.batches - start.totals.batches, sample.totals.bytesIn - start.totals.bytesIn
        )
        if batches / seconds >= 100, bytes / batches < 512 {
            advice.append(
                Advice(
                    kind: "tiny_batches",
                    text: "Broker \(self.node) appends \(Wording.digits(batches / seconds)) batches a second, of "
                        + "\(Wording.bytes(bytes / batches)) on average. Raise linger.ms of the producers."))
        }
        let commits = (sample.totals.commits - start.totals.commits) / seconds
        if commits >= 200 {
            advice.append(
                Advice(
                    kind: "frequent_commits",
                    text: "Broker \(self.node) handles \(Wording.digits(commits)) offset commits a second. Let "
                        + "consumers commit after some time, not after each record."))
        }
        return advice
    }
}
