import Core

/// Where the records of a topic are stored.
package enum TopicStorage: String, Hashable, Sendable {
    /// On the disks of its replicas.
    case local
    /// `remote.storage.enable=true`: older records are in the object store.
    case tiered
    /// `apus.storage=cloud`: all records are in the object store.
    case cloud

    /// The kind of a topic with these configs of its own. No broker config changes it.
    package init(overrides: [String: String]) {
        let isRemote = overrides["remote.storage.enable"]?.trimmed.lowercased() == "true"
        self = overrides["apus.storage"]?.trimmed == Self.cloud.rawValue ? .cloud : isRemote ? .tiered : .local
    }

    /// Whether a topic with these configs of its own gives up its records in the store when it becomes local.
    package static func deletesRemoteRecords(overrides: [String: String]) -> Bool {
        overrides["remote.log.delete.on.disable"]?.trimmed.lowercased() == "true"
    }
}
