import Configuration
import Core
import Metadata

/// The rule that says what a change of a topic's configs can lose. Commands, the API, the console and `apus apply` all use it.
package enum ConfigLosses {
    /// The configs whose effective values `losses` needs.
    package static let guarded: Set<String> = Set(Self.minimums.map { $0.name } + Self.switches.map { $0.name })
        .union([
            "cleanup.policy", "flush.messages", "flush.ms", TableConfig.key, TableConfig.retentionKey,
            TableConfig.historyKey, TableConfig.holdKey,
        ])

    /// A lower value can lose records. A negative one is unlimited.
    private static let minimums: [(name: String, effect: String)] = [
        ("retention.ms", "older records are deleted"), ("retention.bytes", "the oldest records are deleted"),
        ("min.compaction.lag.ms", "records are compacted earlier"),
        ("delete.retention.ms", "tombstones are deleted earlier"),
        ("min.insync.replicas", "fewer failures can lose acknowledged records"),
    ]

    /// Leaving the safe value can lose records.
    private static let switches: [(name: String, safe: String, effect: String)] = [
        ("unclean.leader.election.enable", "false", "an election can lose acknowledged records"),
        ("apus.durability", "disk", "a power loss can lose acknowledged records"),
        ("remote.storage.enable", "true", "the records in the object store are deleted"),
        ("remote.log.copy.disable", "false", "new records get no copy in the object store"),
    ]

    /// The values of `guarded` that topics inherit from a broker with these configs.
    static func defaults(ofBroker configs: [String: String]) -> [String: String] {
        var defaults: [String: String] = [:]
        for name in Self.guarded {
            guard let synonym = ConfigSynonym.forTopicConfig(name).first(where: { configs[$0.name] != nil }),
                let text = configs[synonym.name]
            else { continue }
            if synonym.factor == 1 {
                defaults[name] = text
            } else if let count = Int32(text) {
                defaults[name] = String(Int64(count) * synonym.factor)
            }
        }
        return defaults
    }

    /// How changes can lose records.
    ///
    /// - Parameters:
    ///   - changes: nil removes a config.
    ///   - defaults: those of each broker. An unknown default counts as the worst value.
    package static func losses(
        by changes: [String: String?], from effective: [String: String], defaults: [[String: String]]
    )
        -> [String]
    {
        var losses: [String] = []
        func check(_ name: String, _ effect: String, isLoss: (_ old: String, _ new: String?) -> Bool) {
            guard let new = changes[name] else { return }
            var values: [String?] = [new]
            if new == nil, !defaults.isEmpty { values = defaults.map { $0[name] } }
            if let old = effective[name], !values.contains(where: { isLoss(old, $0) }) { return }
            losses.append(
                new == nil ? "without \(name), depending on the default, \(effect)" : "with this \(name), \(effect)")
        }
        func limit(_ text: String) -> Int64 { Int64(text.trimmed).flatMap { $0 < 0 ? nil : $0 } ?? Int64.max }
        for (name, effect) in Self.minimums { check(name, effect) { old, new in limit(new ?? "0") < limit(old) } }
        for (name, safe, effect) in Self.switches {
            check(name, effect) { old, new in old.lowercased() == safe && new?.trimmed.lowercased() != safe }
        }
        for name in ["flush.messages", "flush.ms"] {
            check(name, "a power loss can lose more records") { old, new in limit(new ?? "-1") > limit(old) }
        }
        for (policy, effect) in [
            ("compact", "only the newest record of each key stays"), ("delete", "old records are deleted"),
        ] {
            check("cleanup.policy", effect) { old, new in
                !ConfigValue.entries(old).contains(policy) && ConfigValue.entries(new ?? policy).contains(policy)
            }
        }
        return losses + Self.tableLosses(by: changes, from: effective)
    }

    /// The configs of tables have the same defaults on all brokers.
    private static func tableLosses(by changes: [String: String?], from effective: [String: String]) -> [String] {
        var result = effective
        for (name, value) in changes { result[name] = value }
        let (old, new) = (TableConfig(effective), TableConfig(result))
        var losses: [String] = []
        // As an unsigned number, -1 is the longest time.
        if UInt64(bitPattern: new.retentionMilliseconds) < UInt64(bitPattern: old.retentionMilliseconds) {
            losses.append("with this \(TableConfig.retentionKey), older rows of the table are deleted")
        }
        if let history = old.historyMilliseconds, (new.historyMilliseconds ?? 0) < history {
            losses.append("with a shorter \(TableConfig.historyKey), older snapshots of the table are deleted")
        }
        if old.isOn, !new.isOn {
            losses.append("the table is frozen, and misses the records that expire meanwhile")
        } else if old.isOn, new.holdMilliseconds < old.holdMilliseconds {
            losses.append("with a shorter \(TableConfig.holdKey), records can expire before the table has them")
        }
        return losses
    }
}
