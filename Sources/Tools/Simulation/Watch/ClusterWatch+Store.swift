import Core
import SimulatedStorage
import Wire

extension ClusterWatch {
    /// Checks the store after each of its changes.
    func watch(_ store: ObservedStore) {
        let check = StoreCheck(store)
        self.add(check)
        // Unsafe: only the thread that runs the world changes the store.
        nonisolated(unsafe) let observe = { [weak self] (change: SimulatedObjectStore.Change) in
            guard let self, self.violation == nil else { return }
            self.cluster.world.note(.check, "store: \(change)")
            do throws(Violation) {
                try check.check(change, in: self.memory)
            } catch {
                self.report(error)
            }
        }
        store.objects.observe { observe($0) }
    }

    /// Adds committed records below `end` that no observed replica has had in its local log. A takeover that fails may upload
    /// records, which the next one commits.
    func commitFromStore(_ id: TopicIDPartition, upTo end: Offset) {
        do throws(DamagedObject) {
            guard let store = self.store, let manifest = try store.manifest(of: id) else { return }
            while let batch = self.memory.uncommitted[id]?[self.memory.committedEnd(id)],
                batch.endOffset <= min(end, manifest.logStartOffset), self.memory.committed[id] != nil
            {
                self.memory.committed[id]?.append(batch)
            }
            for entry in manifest.segments[manifest.segmentIndex(endingAfter: self.memory.committedEnd(id))...]
            where entry.baseOffset < end {
                let segment = try store.segment(entry, of: id)
                let from = self.memory.committedEnd(id)
                for batch in segment.batches where batch.baseOffset >= from && batch.endOffset <= end {
                    self.memory.committed[id]?.append(batch)
                }
                self.keepRecords(of: id) { [segment.bytes] }
            }
        } catch {
            self.report(Violation(.wholeManifest, "\(error)"))
        }
    }
}
