import Core
import Log
import Replication
import Wire

/// What a `CachedLog` has decided, to be done without the partition's lock.
struct CacheTrim: Sendable {
    let kept: CacheSizes
    let released: LogPages
    let swept: LogPages
    let loaded: LogPages
}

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

    func noteSearch(inSegmentWith offset: Offset) {
        self.withState { state in state.cache.searched(state.log.blocks(ofSegmentWith: offset)) }
    }

    /// Nil if the log is closed.
    func planTrim(to limit: CacheSizes, of budget: CacheSizes, readsAhead: Bool, now: Instant) -> CacheTrim? {
        self.withState { state in
            guard let extent = state.cacheExtent else { return nil }
            let trim = state.cache.trim(extent, to: limit, of: budget, readsAhead: readsAhead, now: now)
            let swept = state.cache.sweep(now: now)
            return CacheTrim(
                kept: trim.kept, released: state.log.pages(of: trim.release), swept: state.log.pages(of: swept),
                loaded: state.log.pages(of: trim.load))
        }
    }
}

extension Partition.State {
    fileprivate var cacheExtent: CachedLog.Extent? {
        guard !self.isRetired, !self.log.isFailed else { return nil }
        let uploads = self.replica.isLeader && self.policy.log.storage != .local && !self.policy.log.isUploadDisabled
        return CachedLog.Extent(
            blocks: self.log.blocks,
            writtenEnd: self.log.firstUnwrittenBlock(writingOut: self.writeOut.byteCountUnderWay),
            upload: uploads ? self.agreement.manifest.map { self.log.estimatedBlock(of: $0.endOffset) } : nil)
    }
}
