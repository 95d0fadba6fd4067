import ApusCore
import CommandLineArguments
import Glibc
import KafkaAdmin
import KafkaClient

/// Asks the person at a terminal before a change of configs deletes records.
enum RetentionPrompt {
    /// What a topic deletes. `Int64.max` means unlimited.
    private struct Policy {
        var milliseconds: Int64
        var bytes: Int64
        var compacts: Bool
        var tableMilliseconds = Int64.max

        /// - Parameter value: nil if nothing sets the config.
        init(_ value: (String) -> String?) {
            let kinds = RetentionPrompt.items(value("cleanup.policy") ?? "delete")
            func limit(_ text: String) -> Int64 {
                Int64(text.trimmed).flatMap { $0 >= 0 && kinds.contains("delete") ? $0 : nil } ?? .max
            }
            self.milliseconds = limit(value("retention.ms") ?? "-1")
            self.bytes = limit(value("retention.bytes") ?? "-1")
            self.compacts = kinds.contains("compact")
            if let text = value(RetentionPrompt.tableName), let kept = Int64(text.trimmed), kept >= 0 {
                self.tableMilliseconds = kept
            }
        }
    }

    static let option = OptionDeclaration.flag(
        "--yes", "On a terminal, do not ask before a change that deletes records.")

    private static let tableName = "apus.table.retention.ms"
    private static let names = ["retention.ms", "retention.bytes", "cleanup.policy"].flatMap { [$0, "log.\($0)"] }

    /// - Throws: unless the person agrees. Without a terminal, or with `--json`, it asks nothing.
    static func confirm(
        _ changes: [SettingChange], of owners: [SettingOwner], _ parsed: ParsedCommand, _ terminal: Terminal
    ) throws {
        guard changes.contains(where: { self.names.contains($0.name) || $0.name == self.tableName }),
            !parsed.has("--yes"), !parsed.has("--json"),
            [STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO].allSatisfy({ isatty($0) == 1 })
        else { return }
        let losses = try ClientSession.administer(parsed) { admin in
            var losses: [String] = []
            for owner in owners {
                do throws(ClientError) {
                    losses += try await self.losses(by: changes, of: owner, admin)
                } catch {
                    losses.append("The change of \(owner) may delete records; cannot tell how many: \(error.message)")
                }
            }
            return losses
        }
        guard !losses.isEmpty else { return }
        for loss in losses { terminal.line(loss) }
        terminal.write("Deleted records cannot be restored. Continue? [y/N] ")
        guard ["y", "yes"].contains(readLine()?.trimmed.lowercased()) else {
            throw CommandFailure("nothing was changed")
        }
    }

    private static func losses(
        by changes: [SettingChange], of owner: SettingOwner, _ admin: Admin
    ) async throws(ClientError) -> [String] {
        let source: DescribedSetting.Source
        switch owner {
        case .topic: source = .topic
        case .broker: source = .broker
        case .allBrokers: source = .allBrokers
        case .brokerLoggers, .group, .clientMetrics: return []
        }
        let topics = source == .topic ? [owner] : try await admin.topics().map { SettingOwner.topic($0.name) }
        let isReset = changes.contains { $0.operation == .delete && $0.name.hasSuffix("retention.ms") }
        let defaults = isReset ? ["retention.ms": try await self.coarseRetention(admin)] : [:]
        var losses: [String] = []
        for outcome in try await admin.settings(of: topics, isDetailed: true)
        where outcome.error?.code != .refused(.unknownTopicOrPartition) {
            let settings = Dictionary(try outcome.result.get().map { ($0.name, $0) }) { $1 }
            let before = Policy { settings[$0]?.value }
            let after = Policy { name in
                settings[name].flatMap { self.value(of: $0, after: changes, at: source) } ?? defaults[name]
            }
            losses += try await self.losses(of: outcome.subject.resourceName, before, after, admin)
            if after.tableMilliseconds < before.tableMilliseconds {
                let topic = outcome.subject.resourceName
                losses.append(
                    "The table of \(topic) will delete rows that are older than \(after.tableMilliseconds) ms.")
            }
        }
        return losses
    }

    private static func losses(
        of topic: String, _ before: Policy, _ after: Policy, _ admin: Admin
    ) async throws(ClientError) -> [String] {
        let beginsCompaction = after.compacts && !before.compacts
        guard after.milliseconds < before.milliseconds || after.bytes < before.bytes || beginsCompaction else {
            return []
        }
        let places = try await admin.topics([topic]).flatMap(\.partitions)
        let partitions = places.indices.map { TopicPartition(topic: topic, partition: PartitionIndex(Int32($0))) }
        let starts = try await admin.planReset(of: partitions, to: .earliest, committed: [:])
        let total = starts.reduce(Int64(0)) { $0.addingClamped($1.end - $1.new) }
        guard total > 0 else { return [] }
        var losses: [String] = []
        if after.milliseconds < before.milliseconds {
            let oldest = Timestamp(max(0, admin.cluster.wallTime.rawValue - after.milliseconds))
            let kept = try await admin.planReset(of: partitions, to: .timestamp(oldest), committed: [:])
            let firstKept = Dictionary(kept.map { ($0.partition, $0.new) }) { $1 }
            let lost = starts.reduce(Int64(0)) { sum, start in
                sum.addingClamped(min(firstKept[start.partition] ?? start.end, start.end) - start.new)
            }
            if lost > 0 {
                losses.append("up to \(lost) of its \(total) records, which are older than \(after.milliseconds) ms")
            }
        }
        if after.bytes < before.bytes {
            losses.append("the oldest of its \(total) records, down to \(after.bytes) bytes in each partition")
        }
        if beginsCompaction { losses.append("each of its \(total) records that is not the newest with a key") }
        return losses.map { "Topic \(topic) will delete \($0)." }
    }

    /// The value of a topic's config after `changes` of the topic itself, or of the brokers' configs that it inherits.
    private static func value(
        of setting: DescribedSetting, after changes: [SettingChange], at source: DescribedSetting.Source
    ) -> String? {
        let name = source == .topic ? setting.name : "log.\(setting.name)"
        // Sources are numbered by their precedence.
        guard let change = changes.first(where: { $0.name == name }), setting.source.rawValue >= source.rawValue else {
            return setting.value
        }
        switch change.operation {
        case .set: return change.value
        case .append: return (self.items(setting.value) + self.items(change.value)).joined(separator: ",")
        case .subtract:
            return self.items(setting.value).filter { !self.items(change.value).contains($0) }.joined(separator: ",")
        case .delete:
            return setting.synonyms.first { $0.source.rawValue > source.rawValue }?.value
        }
    }

    /// A broker's `log.retention.minutes` or `log.retention.hours` in milliseconds. No synonym of a topic's config shows them.
    private static func coarseRetention(_ admin: Admin) async throws(ClientError) -> String {
        let owners = try await admin.describeCluster().brokers.prefix(1).map { SettingOwner.broker($0.node) }
        let settings = try await admin.settings(of: owners).first?.result.get() ?? []
        for (name, unit) in [("log.retention.minutes", Int64(60_000)), ("log.retention.hours", 3_600_000)] {
            if let count = settings.first(where: { $0.name == name })?.value.flatMap({ Int32($0) }) {
                return "\(Int64(count) * unit)"
            }
        }
        throw ClientError(.malformed, "no broker tells its log.retention.hours")
    }

    private static func items(_ list: String?) -> [String] {
        (list ?? "").split(separator: ",").map { String($0).trimmed }
    }
}
