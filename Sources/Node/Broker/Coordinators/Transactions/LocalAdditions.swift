import Coordination
import Core
import Serving
import Synchronization
import System

/// Additions of partitions to transactions whose coordinator is on this broker.
///
/// A transaction that grows is written with all its partitions. Partitions that are added while the coordinator's loop is
/// busy are therefore written together.
final class LocalAdditions: Sendable {
    typealias Item = AdditionBatch.Item

    private let shards: CoordinatorShards<TransactionCoordinator>
    /// The items by partition of the coordinator. The work that sends them is scheduled while there are any.
    private let waiting = Mutex<[PartitionIndex: [Item]]>([:])

    init(shards: CoordinatorShards<TransactionCoordinator>) {
        self.shards = shards
    }

    /// Thread-safe. The completion of the item is called once, on any thread.
    func add(_ item: Item, to coordinator: PartitionIndex) {
        guard let shard = self.shards[coordinator] else { return item.completion(.notCoordinator) }
        let isFirst = self.waiting.withLock { waiting in
            waiting[coordinator, default: []].append(item)
            return waiting[coordinator]?.count == 1
        }
        if isFirst { shard.home.loop.execute { self.send(to: shard, coordinator) } }
    }

    private func send(to shard: CoordinatorShard<TransactionCoordinator>, _ coordinator: PartitionIndex) {
        let items = self.waiting.withLock { $0.removeValue(forKey: coordinator) } ?? []
        for (addition, items) in Self.combined(items) {
            shard.run { machine, call, context in
                machine.addPartitions(call, [addition], context)
            } reply: { reply in
                for (item, code) in zip(items, reply.additionCodes(count: items.count)) { item.completion(code) }
            }
        }
    }

    /// One addition for each transactional id and producer, with its items in the order of the partitions.
    static func combined(_ items: [Item]) -> [(addition: PartitionAddition, items: [Item])] {
        struct Key: Hashable {
            var id: TransactionalID
            var key: AdditionBatch.Key
        }
        var positions: [Key: Int] = [:]
        var combined: [(addition: PartitionAddition, items: [Item])] = []
        for item in items {
            let key = Key(id: TransactionalID(item.addition.transactionalID), key: AdditionBatch.Key(item.addition))
            if let position = positions[key] {
                combined[position].addition.partitions += item.addition.partitions
                combined[position].items.append(item)
            } else {
                positions[key] = combined.count
                combined.append((item.addition, [item]))
            }
        }
        return combined
    }
}
