import Core
import Log
import Metadata
import Replicas
import SimulatedStorage
import Tables
import Wire

/// Checks the object store after each of its changes, and the replicas that rely on it.
final class StoreCheck: Check {
    private let store: ObservedStore
    /// The current manifest of each partition at its last check.
    private var current: [TopicIDPartition: Manifest] = [:]
    /// The end of the first manifest of each leader epoch. A takeover stores records that were never acknowledged.
    private var takenOver: [TopicIDPartition: [LeaderEpoch: Offset]] = [:]
    /// The highest log start offset of each replica. After a crash, its log starts at that of the last checkpoint.
    private var logStarts: [NodeID: [TopicIDPartition: Offset]] = [:]
    /// The local records of each replica when it was last seen.
    private var held: [NodeID: [TopicIDPartition: (start: Offset, end: Offset)]] = [:]
    /// The local start of each replica before an older copy replaced the store.
    private var earlierStarts: [NodeID: [TopicIDPartition: Offset]] = [:]

    init(_ store: ObservedStore) {
        self.store = store
    }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        switch observation {
        case .committed(let id, let from, _): try self.checkDurable(id, since: from, memory)
        case .replica(let node, let was, let now):
            self.logStarts[node, default: [:]][now.id] = self.logStart(of: now, on: node)
            self.held[node, default: [:]][now.id] = (start: now.localStartOffset, end: now.logEndOffset)
            if now.localStartOffset != was?.localStartOffset { try self.checkDropped(by: node, now, memory) }
        case .emptied(let node):
            self.logStarts[node] = nil
            self.held[node] = nil
        case .removed(let node, let id):
            self.logStarts[node]?[id] = nil
            self.held[node]?[id] = nil
        case .started, .ended, .quorum, .partition, .deleted, .served, .located, .acknowledged: break
        }
    }

    func check(_ change: SimulatedObjectStore.Change, in memory: ClusterMemory) throws(Violation) {
        switch change {
        case .overwritten(let key, let node):
            throw Violation(.wholeManifest, "node \(node) has put other bytes as \(key)")
        case .put(let key, _):
            self.store.notePut(of: key)
            switch ObjectKeys.parse(key) {
            case .partition(let id, .manifest, _): try self.checkManifest(of: id, memory)
            case .partition(let id, .segment, _) where memory.isCloud(id):
                self.keepUncommitted(self.store.batches(ofUnlisted: key), of: id, memory)
            case .writeAheadObject:
                for chunk in try Self.read({ () throws(DamagedObject) in try self.store.chunks(of: key) }) {
                    self.keepUncommitted(chunk.batches, of: chunk.partition, memory)
                }
            case .partition, .identity, .notice, nil: break
            }
        case .deleted(let key, let node):
            if key.hasPrefix(TableKey.root) { self.store.deletedTableKeys.insert(key) }
            do {
                try self.checkDeletion(of: key, memory)
            } catch {
                throw Violation(.justifiedDeletion, "node \(node) has deleted \(key): \(error.detail)")
            }
        }
    }

    /// Records can expire before an observed replica commits them: a takeover uploads a tail and drops it in one step, and
    /// an owner with a rotten disk is not observed. Only their write-ahead object shows them, or their segment if they come
    /// from the closed log of the last owner.
    private func keepUncommitted(_ batches: [BatchDigest], of id: TopicIDPartition, _ memory: ClusterMemory) {
        guard !memory.isCompacted(id) else { return }
        for batch in batches
        where batch.baseOffset >= memory.committedEnd(id)
            && batch.epoch >= memory.uncommitted[id]?[batch.baseOffset]?.epoch ?? .unknown
        {
            memory.uncommitted[id, default: [:]][batch.baseOffset] = batch
        }
    }

    // MARK: - Deletions

    private func checkDeletion(of key: String, _ memory: ClusterMemory) throws(Violation) {
        switch ObjectKeys.parse(key) {
        case .partition(let id, _, let object):
            guard memory.metadata.keptName(of: id.topicID) != nil, let manifest = self.current[id] else { return }
            if manifest.id == object || manifest.segments.contains(where: { $0.id == object })
                || manifest.pages.contains(where: { $0.id == object })
            {
                throw Violation(.justifiedDeletion, "\(manifest.key) is current and needs it")
            }
        case .writeAheadObject:
            let chunks = try Self.read { () throws(DamagedObject) in try self.store.chunks(of: key) }
            for id in Set(chunks.map(\.partition)).sorted() { try self.checkDurable(id, since: nil, memory) }
        case .notice:
            guard self.store.objects.keys(prefix: ObjectKeys.notices).last.map({ $0 > key }) != true else { return }
            throw Violation(.justifiedDeletion, "it was the newest notice")
        case .identity, nil: break
        }
    }

    /// The store has the records between the log start and the local start of a replica.
    private func checkDropped(by node: NodeID, _ now: PartitionFigures, _ memory: ClusterMemory) throws(Violation) {
        let start = self.logStart(of: now, on: node)
        let end = self.current[now.id]?.endOffset ?? 0
        let isOutdated = self.store.isOutdated(now.id)
        if !self.store.wasReverted {
            self.earlierStarts[node, default: [:]][now.id] = now.localStartOffset
        }
        let gapStart = max(start, end)
        guard now.localStartOffset > gapStart, !isOutdated else { return }
        // The store had these records when they were deleted, and another replica can upload them again. This replica
        // may not have applied a leader's later log start, before which no records are needed.
        if self.store.wasReverted, let earlier = self.earlierStarts[node]?[now.id], now.localStartOffset <= earlier {
            let needed: Offset = max(gapStart, memory.claimedStarts[now.id] ?? 0)
            if needed >= now.localStartOffset { return }
            let logs = self.held.values.compactMap { $0[now.id] }
            if logs.contains(where: { $0.start <= needed && $0.end >= now.localStartOffset }) { return }
        }
        throw Violation(
            .justifiedDeletion,
            "\(now.name) on node \(node) has deleted its segments below \(now.localStartOffset), but the log starts at "
                + "\(start) and the store ends at \(end)")
    }

    private func logStart(of replica: PartitionFigures, on node: NodeID) -> Offset {
        max(replica.logStartOffset, self.logStarts[node]?[replica.id] ?? 0)
    }

    // MARK: - Records

    /// The current manifest of a cloud partition and its write-ahead log have all committed records.
    ///
    /// - Parameter start: the records from here on are also compared; nil for none.
    private func checkDurable(_ id: TopicIDPartition, since start: Offset?, _ memory: ClusterMemory) throws(Violation) {
        guard memory.isCloud(id), let committed = memory.committed[id], !self.store.isOutdated(id) else { return }
        let end = max(committed.endOffset, memory.claimed[id] ?? 0)
        let manifest = self.current[id] ?? Manifest(partition: id)
        let tail = try Self.read { () throws(DamagedObject) in try self.store.tail(after: manifest) }
        guard tail.endOffset >= end else {
            throw Violation(
                .durableRecords,
                "\(memory.name(id)) has committed \(end), but manifest \(manifest.id) and its write-ahead log end at "
                    + "\(tail.endOffset)")
        }
        guard let start else { return }
        try Self.compare(tail.batches[tail.index(after: start)...], of: manifest, .durableRecords, memory)
    }

    private func checkManifest(of id: TopicIDPartition, _ memory: ClusterMemory) throws(Violation) {
        guard memory.metadata.partition(id) != nil,
            let manifest = try Self.read({ () throws(DamagedObject) in try self.store.manifest(of: id) }),
            manifest.id != self.current[id]?.id
        else { return }
        let before = self.current.updateValue(manifest, forKey: id)
        memory.storedEnds[id] = manifest.endOffset
        // A leader that has not heard of an unclean election may upload what that has given up.
        if let kept = memory.keptEnd(of: id, after: manifest.id.epoch), kept < manifest.endOffset { return }
        let uploaded = try self.checkSegments(of: manifest, after: before, memory)
        guard let committed = memory.committed[id] else { return }
        for (node, replicas) in memory.replicas.sorted(by: { $0.key < $1.key })
        where !memory.isCloud(id) && memory.metadata.partition(id)?.replicas.contains(node) == true {
            if let replica = replicas[id] { try self.checkDropped(by: node, replica, memory) }
        }
        var end = max(committed.endOffset, memory.claimed[id] ?? 0)
        if memory.isCloud(id) {
            let first = self.takenOver[id]?[manifest.id.epoch] ?? manifest.endOffset
            self.takenOver[id, default: [:]][manifest.id.epoch] = first
            end = max(end, first)
        }
        guard manifest.endOffset <= end else {
            throw Violation(.wholeManifest, "\(manifest.key) ends at \(manifest.endOffset), committed is \(end)")
        }
        try self.checkDurable(id, since: manifest.endOffset, memory)
        guard manifest.endOffset <= committed.endOffset else { return }
        try Self.checkState(of: manifest, committed, uploaded: uploaded, memory)
    }

    /// The segments exist, cover the manifest's range, and have the committed batches.
    ///
    /// - Returns: the base offsets of the batches that this manifest appends to the one before it.
    private func checkSegments(of manifest: Manifest, after before: Manifest?, _ memory: ClusterMemory)
        throws(Violation) -> Set<Offset>
    {
        let id = manifest.partition
        let known = Set(before?.segments.map(\.id) ?? [])
        var covered = manifest.logStartOffset
        // A mirror lacks what its source has deleted before the copy.
        func afterGap(_ offset: Offset) -> Offset {
            let next = memory.committed[id].flatMap { $0.batches[$0.index(after: offset)...].first }
            return max(offset, next?.baseOffset ?? offset)
        }
        var records: [KeyedLog.Record] = []
        var uploaded: Set<Offset> = []
        let keyed = manifest.compactedEnd > 0 && memory.committed[id] != nil ? memory.keyed[id] : nil
        for entry in manifest.segments {
            let segment = try Self.read { () throws(DamagedObject) in try self.store.segment(entry, of: id) }
            for batch in segment.batches where batch.baseOffset <= afterGap(covered) {
                covered = max(covered, batch.endOffset)
            }
            if !known.contains(entry.id) {
                try Self.compare(segment.batches[...], of: manifest, .wholeManifest, memory)
                uploaded.formUnion(segment.batches.map(\.baseOffset).filter { $0 >= before?.endOffset ?? 0 })
            }
            guard keyed != nil else { continue }
            do {
                records += try KeyedLog.records(in: segment.bytes)
            } catch {
                throw Violation(.wholeManifest, "\(entry.key(of: id)) has invalid records: \(error)")
            }
        }
        // Compaction leaves gaps, so the newest record of each key is checked instead.
        guard covered >= manifest.endOffset || memory.mayCompact(id) else {
            throw Violation(
                .wholeManifest, "\(manifest.key) ends at \(manifest.endOffset), but lacks offset \(covered)")
        }
        let difference = keyed?.difference(
            of: records, from: manifest.logStartOffset, to: manifest.endOffset,
            mayLackTombstones: memory.mayDeleteTombstones(of: id))
        if let difference { throw Violation(.keptNewest, "\(manifest.key) \(difference)") }
        return uploaded
    }

    private static func compare(
        _ batches: ArraySlice<BatchDigest>, of manifest: Manifest, _ invariant: Invariant, _ memory: ClusterMemory
    ) throws(Violation) {
        let id = manifest.partition
        let isCompacted = memory.mayCompact(id)
        for batch in batches where batch.endOffset > manifest.logStartOffset {
            guard let committed = memory.committed[id]?.batch(at: batch.baseOffset),
                isCompacted ? committed.range != batch.range : committed != batch
            else { continue }
            throw Violation(invariant, "\(memory.name(id)) has \(batch) in the store, committed is \(committed)")
        }
    }

    // MARK: - Epochs and producers

    /// The leader epochs and the producers are those of the committed log at the manifest's end.
    private static func checkState(
        of manifest: Manifest, _ log: BatchList, uploaded: Set<Offset>, _ memory: ClusterMemory
    ) throws(Violation) {
        let batches = log.batches[..<log.index(after: manifest.endOffset)]
        guard zip(batches, batches.dropFirst()).allSatisfy({ $0.endOffset == $1.baseOffset }),
            batches.first?.baseOffset == 0, batches.last?.endOffset == manifest.endOffset
        else { return }
        for batch in batches where batch.baseOffset >= manifest.logStartOffset {
            let epoch = manifest.epochs.last { $0.startOffset <= batch.baseOffset }?.epoch
            // Compaction may have removed all batches of an epoch before a replica copied the log.
            guard epoch != batch.epoch, !memory.mayCompact(manifest.partition) else { continue }
            throw Violation(.exactSnapshot, "\(manifest.key) has the epochs \(manifest.epochs), but the batch \(batch)")
        }
        let table = try Self.read { () throws(DamagedObject) in try manifest.producerStates() }
        var expected: [ProducerID: (last: BatchDigest?, transactionStart: Offset?)] = [:]
        for batch in batches where batch.producer != .none {
            var state = expected[batch.producer] ?? (nil, nil)
            if batch.isMarker {
                state = (nil, nil)
            } else {
                state = (batch, batch.isTransactional ? state.transactionStart ?? batch.baseOffset : nil)
            }
            expected[batch.producer] = state
        }
        for (producer, state) in expected.sorted(by: { $0.key < $1.key }) {
            let entry = table[producer]
            // A producer expires with its records, or when a clock jumps.
            if entry == nil, state.transactionStart == nil { continue }
            let lastOffset = entry?.batches.last?.lastOffset
            let isLastRight =
                state.last.map { lastOffset == $0.endOffset - 1 } ?? (lastOffset ?? 0 < manifest.endOffset)
            // A compaction before the upload keeps only the last batch of a producer, which may come after the manifest,
            // and need not be committed. A leader that uploads the batch still has it, and must know its producer.
            let lastStart: Offset = state.last?.baseOffset ?? 0
            let isSuperseded =
                memory.mayCompact(manifest.partition) && lastOffset ?? 0 < lastStart && !uploaded.contains(lastStart)
                && ([log] + memory.logs.values.compactMap { $0[manifest.partition]?.batches }).contains {
                    $0.batches[$0.index(after: manifest.endOffset)...].contains { $0.producer == producer }
                }
            guard !(isLastRight || isSuperseded) || entry?.transactionFirstOffset != state.transactionStart else {
                continue
            }
            throw Violation(
                .exactSnapshot,
                "\(manifest.key) has producer \(producer) as \(entry.map { "\($0)" } ?? "nothing"), but its last batch is "
                    + "\(state.last?.description ?? "a marker") and its transaction starts at "
                    + (state.transactionStart?.description ?? "no offset"))
        }
        if let unknown = table.entries.first(where: { expected[$0.id] == nil }) {
            throw Violation(
                .exactSnapshot, "\(manifest.key) has producer \(unknown.id), which wrote nothing before its end")
        }
    }

    private static func read<Value>(_ body: () throws(DamagedObject) -> Value) throws(Violation) -> Value {
        do {
            return try body()
        } catch {
            throw Violation(.wholeManifest, "\(error)")
        }
    }
}
