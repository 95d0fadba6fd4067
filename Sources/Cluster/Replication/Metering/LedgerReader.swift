import Core

/// Finds the latest version of each entry in one pass over the history. It keeps only the hours that are not complete.
package struct LedgerReader: Sendable {
    private struct Page: Hashable {
        var hour: Timestamp
        var writer: Substring
    }

    private var open: [Page: [ExactText: LedgerEntry]] = [:]
    /// The keys of the entries in `open` that are final.
    private var sealed: [Page: Set<ExactText>] = [:]
    private var complete: Set<Page> = []

    package init() {}

    /// Takes the entries in the order of the log. Returns those that are final now.
    package mutating func read(_ stored: LedgerEntry) -> [LedgerEntry] {
        let entry = stored.unsealed
        let page = Page(hour: entry.hour, writer: entry.key.prefix { $0 != "/" })
        // A write whose result was unknown is repeated.
        guard !self.complete.contains(page) else { return [] }
        let key = ExactText(entry.key)
        guard self.sealed[page]?.contains(key) != true else { return [] }
        if stored.isSealed { self.sealed[page, default: []].insert(key) }
        // Totals only grow, so a smaller one is from an attempt that has arrived after a later write.
        if case .usage(_, _, let usage) = entry.content, case .usage(_, _, let known)? = self.open[page]?[key]?.content,
            usage.lacksPart(of: known)
        {
            return []
        }
        self.open[page, default: [:]][key] = entry
        // If a part of the last write was repeated, compaction leaves those totals behind the end of the hour.
        guard case .coverage(let coverage)? = self.open[page]?[ExactText(String(page.writer))]?.content,
            coverage.isComplete, let count = coverage.hasSeals ? self.sealed[page]?.count : self.open[page]?.count,
            Int64(count) > coverage.totalCount
        else { return [] }
        self.sealed[page] = nil
        self.complete.insert(page)
        return self.open.removeValue(forKey: page).map { Array($0.values) } ?? []
    }

    /// The latest entries of the other hours, in any order. One that has ended but lacks totals is not complete.
    package var rest: [LedgerEntry] {
        self.open.values.flatMap(\.values).map { entry in
            guard case .coverage(var coverage) = entry.content else { return entry }
            coverage.isComplete = false
            return LedgerEntry(hour: entry.hour, key: entry.key, .coverage(coverage))
        }
    }
}

extension Usage {
    fileprivate func lacksPart(of other: Usage) -> Bool {
        self.bytesIn < other.bytesIn || self.bytesOut < other.bytesOut || self.bytesAcrossZones < other.bytesAcrossZones
            || self.storedByteHours < other.storedByteHours
    }
}
