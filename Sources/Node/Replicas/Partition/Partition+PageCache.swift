import ApusCore
import LogStorage
import PageCaching
import Replication
import StoredObjects

/// The inputs of the replica's `CachedLog`.
extension Partition {
    /// Nil unless the records of the reply are in the local log.
    func noteRead(_ reply: FetchReply, by reader: LogReader, now: Instant) -> CachedLog.OnRead? {
        guard let (position, byteCount) = reply.stored else { return nil }
        return self.withState { state in
            guard let read = state.log.blocks(from: position, byteCount: byteCount) else { return nil }
            return state.cache.read(read, of: state.log.blocks, by: reader, now: now)
        }
    }

    /// Nil if the log is closed, or has no block that could be released.
    func cacheDemand(budget: CacheSizes, now: Instant) -> CacheDemand? {
        self.withState { state in
            guard let extent = state.cacheExtent else { return nil }
            return state.cache.demand(in: extent, budget: budget, now: now)
        }
    }

    /// Nil if the log is closed. Blocks on the disk if it reads ahead.
    func trimCache(to limit: CacheSizes, of budget: CacheSizes, readsAhead: Bool, now: Instant) -> CachedLog.OnTrim? {
        let work = self.withState { state -> (trim: CachedLog.OnTrim, released: LogPages, loaded: LogPages)? in
            guard let extent = state.cacheExtent else { return nil }
            let trim = state.cache.trim(extent, to: limit, of: budget, readsAhead: readsAhead, now: now)
            return (trim, state.log.pages(of: trim.release), state.log.pages(of: trim.load))
        }
        // In this order, the system uses the same memory again.
        work?.released.release()
        work?.loaded.load()
        return work?.trim
    }
}

extension Partition.State {
    fileprivate var cacheExtent: CachedLog.Extent? {
        guard !self.isRetired, !self.log.isFailed else { return nil }
        let uploads = self.replica.isLeader && self.policy.log.storage != .local && !self.policy.log.isUploadDisabled
        return CachedLog.Extent(
            blocks: self.log.blocks,
            writtenEnd: self.log.firstUnwrittenBlock(writingOut: self.writeOut.byteCountUnderWay),
            upload: uploads ? self.remote.map { self.log.estimatedBlock(of: $0.endOffset) } : nil)
    }
}
