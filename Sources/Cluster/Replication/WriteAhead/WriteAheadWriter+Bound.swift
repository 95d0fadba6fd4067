import Core

/// The bound of a write-ahead log. At three quarters of a limit, the writer frees all but the newest three eighths. At
/// the limit, appends wait.
///
/// A takeover sends a request for each object. So the writer frees small objects much earlier, because carrying them is cheap.
extension WriteAheadWriter {
    var isFull: Bool { self.load.byteCount >= self.limits.logBytes || self.load.count >= self.limits.objectCount }

    /// Frees the oldest objects if the write-ahead log is too long: uploads their large tails and carries the small
    /// ones.
    mutating func freeOldObjects() -> [Effect] {
        guard self.mustCheckBound, self.carryCount == 0 else { return [] }
        self.mustCheckBound = false
        let areSmall = self.load.byteCount < self.load.count * self.limits.smallObjectBytes
        let countMax = min(self.limits.objectCount * 3 / 4, areSmall ? self.limits.smallObjectCount : .max)
        guard self.load.byteCount > self.limits.logBytes / 4 * 3 || self.load.count > countMax,
            let newest = self.newestToFree(keptCount: max(1, countMax / 2))
        else { return [] }
        // All carried chunks together stay below what is kept, so that they do not push each other out again and again.
        var room = self.limits.logBytes / 4
        var old: [(byteCount: Int, term: LeaderTerm)] = []
        for (term, tail) in self.tails {
            if let carried = tail.carried, carried.object > newest {
                room -= carried.byteCount
            } else if let first = tail.holds.first, first.object <= newest, !tail.isUploading {
                old.append((tail.byteCount, term))
            }
        }
        var effects: [Effect] = []
        for (byteCount, term) in old.sorted(by: <) {
            if byteCount < self.limits.uploadBytesMin, byteCount <= room {
                room -= byteCount
                self.carry(term)
            } else {
                effects += self.upload(term)
            }
        }
        return effects
    }

    /// Requests an upload of the confirmed records, unless one is running.
    mutating func upload(_ term: LeaderTerm) -> [Effect] {
        guard let tail = self.tails[term], !tail.isUploading, tail.confirmedEnd > tail.manifestEnd else { return [] }
        self.tails[term]?.isUploading = true
        return [.upload(term, upTo: tail.confirmedEnd)]
    }

    /// The newest confirmed object that does not fit into the part of the write-ahead log that is kept.
    private func newestToFree(keptCount: Int) -> Int64? {
        var kept = (byteCount: 0, count: 0)
        for (number, object) in self.objects.filter({ $1.ledHolds > 0 }).sorted(by: { $0.key > $1.key }) {
            kept = (kept.byteCount + object.byteCount, kept.count + 1)
            let isBeyond = kept.byteCount > self.limits.logBytes / 8 * 3 || kept.count > keptCount
            if isBeyond, number < self.confirmedEnd { return number }
        }
        return nil
    }
}
