package import Core
package import Wire

/// A way in which a log and the object store disagree.
///
/// Either copy may be the right one, so the rule is always the same: stop, keep both, and tell the operator how to choose.
package enum Disagreement: Error, Equatable {
    /// The store does not answer a held leader, whose disk may be an older copy.
    case uncompared(topic: String)
    /// The manifest of a tiered partition cannot be read.
    case damagedManifest(DamagedObject)
    /// Another leader has followed the leader in `epoch`, or the metadata is older than the store.
    case laterLeader(key: String, epoch: LeaderEpoch)
    /// The log may have acknowledged records at offsets at which the store has others.
    case diverged(cause: String)
    /// The log would be replaced, but its leader already serves it.
    case servesOlderLog(cause: String)
    /// The log has left these offsets to the store, which lacks them. A new manifest would make garbage of their segments.
    case storeLacks(Range<Offset>, storedEnd: Offset)
    /// Tiering is switched off, and the store may have the last copy of records.
    case onlyInStore(cause: String)
    /// Tiering is switched off, and a replica cannot get its first records back.
    case notRetrieved(before: Offset, cause: String)
    /// Like `damagedManifest` and `laterLeader`, for the takeover of a cloud partition.
    case damagedCloudManifest(DamagedObject, of: TopicIDPartition)
    case laterOwner(key: String, epoch: LeaderEpoch)
    /// A takeover cannot find acknowledged records.
    case lostRecords(cause: String)
    /// A later owner has gone on without acknowledged records that a closed log has.
    case onlyInCache(cause: String)
    /// The store has become older while this broker ran. Deletions and later manifests wait, whatever a topic allows.
    case rolledBack(store: String)
    /// The store was older at the start, and no log shows where `partition` ended, or the `absent` brokers may have more.
    case olderStore(store: String, partition: String, absent: String)

    /// False if the operator has already chosen, with `unclean.leader.election.enable`.
    package func stops(allowsUncleanElection: Bool) -> Bool {
        switch self {
        case .diverged, .onlyInStore, .lostRecords, .onlyInCache, .rolledBack, .olderStore: !allowsUncleanElection
        case .damagedManifest, .laterLeader, .servesOlderLog, .storeLacks, .notRetrieved, .damagedCloudManifest,
            .laterOwner, .uncompared:
            true
        }
    }

    /// What is wrong and how to choose, for the log and the health check.
    package var problem: String {
        switch self {
        case .uncompared(let topic):
            "it is offline until its log can be compared with the store. Mend the store. To give up the records that only "
                + "the store has, run 'apus configs set --topic \(topic) remote.storage.enable=false "
                + "remote.log.delete.on.disable=true'"
        case .damagedManifest(let damage):
            "\(damage); restore it, or switch tiering off to give up the records in the store"
        case .laterLeader(let key, let epoch):
            "\(key) is of a later leader than this one in epoch \(epoch), so it takes no records. This "
                + "broker's metadata is behind. If the controllers were started from an older copy of their disks, "
                + "start them from the newest, or use 'apus cloud restore'"
        case .diverged(let cause):
            "\(cause), so it takes no records. Switch tiering off to go on with the log, or set "
                + "unclean.leader.election.enable=true on the topic and restart this broker to give up those in the log"
        case .servesOlderLog(let cause):
            "\(cause), so it takes no records. Restart this broker to continue at the end of the store, or "
                + "switch tiering off to go on with the log"
        case .storeLacks(let gap, let storedEnd):
            "the log begins at offset \(gap.upperBound), but the store ends at \(storedEnd), so nothing is "
                + "uploaded or deleted; elect a replica that has the records, copy the newer objects back into the "
                + "store, or delete the records before "
                + "\(gap.upperBound), for which a compacted topic needs cleanup.policy=compact,delete"
        case .onlyInStore(let cause):
            "tiering is switched off, and the store keeps its records: \(cause). Switch tiering on and restart "
                + "this broker to continue with them, or save them with 'apus cloud export'. To give them up, set "
                + "unclean.leader.election.enable=true on the topic"
        case .notRetrieved(let localStart, let cause):
            "tiering is switched off, but its records before offset "
                + "\(localStart) cannot be brought back to this broker: \(cause). Mend that, or delete the records "
                + "before \(localStart), for which a compacted topic needs cleanup.policy=compact,delete. If the store "
                + "lacks offsets, you can also restart this broker while a replica that has them leads and "
                + "min.insync.replicas other replicas are in sync"
        case .damagedCloudManifest(let damage, let id):
            "\(damage). Restore it, or delete \(ObjectKeys.partition(id)) to give up all its records"
        case .laterOwner(let key, let epoch):
            "\(key) is not older than leader epoch \(epoch). This broker's "
                + "metadata is behind, or another cluster uses the store. Stop any such cluster. If the controllers were "
                + "started from an older copy of their disks, start them from the newest, or use 'apus cloud restore'. "
                + "To go on with the older metadata, restart this broker, which raises the epoch"
        case .lostRecords(let cause):
            "\(cause). Copy the missing objects back into the store, or set "
                + "unclean.leader.election.enable=true on the topic to give up the records from there on"
        case .onlyInCache(let cause):
            "\(cause). If the partition has no newer records, move it with 'apus reassign execute' "
                + "to this broker, which uploads them. Otherwise save them with 'apus dump-log', and move that "
                + "directory out of log.dirs"
        case .rolledBack(let store):
            "the store \(store) has lost its newest objects while this broker ran, so a failover could "
                + "lose records. Stop all brokers, then start them, so that they keep and upload their logs, "
                + "or copy the newer objects back, stamps/ last"
        case .olderStore(let store, let name, let absent) where absent.isEmpty:
            "the store \(store) is an older copy, so no cloud partition is taken over. "
                + "No broker has a log that shows where \(name) ended. Copy the newer objects back, stamps/ last, or set "
                + "unclean.leader.election.enable=true on the topic to go on with what the store has"
        case .olderStore(let store, _, let absent):
            "the store \(store) is an older copy, so no cloud partition is taken over. "
                + "Only the logs of all brokers show what it lacks. Start the brokers that have not answered (\(absent)), "
                + "stop all brokers and then start them if some ran when it was replaced, "
                + "unregister those that are lost, or copy the newer objects back, stamps/ last"
        }
    }
}
