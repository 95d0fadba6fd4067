import Wire

/// Deletes the files of earlier generations that the first commit of a generation does not name.
///
/// No later commit can name them: it keeps files of its predecessor, and adds only files of its own generation. So one rule
/// covers orphans and the files of expired snapshots, and its safety depends on no clock.
///
/// Transitions: listing -> reading (each list and manifest) -> looking -> deleting. A check has only one step.
struct TableSweep: Sendable {
    private var generation = Int64.max
    /// During a rebuild, the files up to this generation stay for the readers of the former table.
    private var sparedGeneration: Int64 = -1
    private var named: Set<TableKey> = []
    private var unread: [TableKey] = []
    private(set) var garbage: [TableKey] = []
    private var phase = Phase.listing

    private enum Phase {
        case checking, listing
        case reading(TableKey)
        case looking, deleting
    }

    enum Progress {
        case perform(TableStep)
        case checked(hasGarbage: Bool)
        case done(deleted: [TableKey])
        /// Nothing is known to be garbage without this list or manifest.
        case unreadable(TableKey)
    }

    /// The first step is `list`.
    ///
    /// - Parameter content: committed; nil deletes all files of a dropped table.
    init(keeping content: TableContent?) {
        guard let content else { return }
        self.generation = content.key.generation
        self.sparedGeneration = content.ledger.rebuild?.former.generation ?? -1
        self.unread = content.metadata.snapshots.map { $0.manifestList }
        self.named = Set(content.files.keys).union(self.unread).union(content.manifests.map { $0.file.key })
    }

    /// Only finds out whether a swept table with one snapshot has unused files, such as those of a killed leader.
    init(checking content: TableContent) {
        self.init(keeping: content)
        self.phase = .checking
    }

    mutating func completed(_ outcome: TableStep.Outcome) -> Progress {
        let keys: [TableKey] = outcome.keys.filter { $0.generation > self.sparedGeneration }
        switch self.phase {
        case .checking:
            let unnamed = keys.filter { $0.generation <= self.generation && !self.named.contains($0) }
            // A sweep leaves two metadata files: the one that it was made from, and the current one.
            return .checked(hasGarbage: unnamed.count > 2 || unnamed.contains(where: { $0.kind != .metadata }))
        case .listing:
            self.garbage = keys.filter { $0.generation < self.generation }
        case .reading(let key):
            guard let bytes = outcome.bytes else { return .unreadable(key) }
            do {
                try self.read(bytes, of: key)
            } catch {
                return .unreadable(key)
            }
        case .looking:
            precondition(self.unread.isEmpty, "all named files are known")
            self.garbage = self.garbage.filter { !self.named.contains($0) }
            self.phase = .deleting
            return .perform(.delete(self.garbage.map { $0.description }))
        case .deleting: return .done(deleted: self.garbage)
        }
        guard let next = self.unread.popLast() else {
            self.phase = .looking
            return .perform(.look)
        }
        self.phase = .reading(next)
        return .perform(.get(next))
    }

    private mutating func read(_ bytes: ByteSlice, of key: TableKey) throws(IcebergError) {
        guard key.kind == .manifestList else {
            for entry in try ManifestFile.entries(in: bytes) { self.named.insert(entry.file.key) }
            return
        }
        for manifest in try ManifestFile.list(in: bytes) where self.named.insert(manifest.key).inserted {
            // A removed file stays only for the snapshots in which it is live.
            if manifest.liveFileCount > 0 { self.unread.append(manifest.key) }
        }
    }
}
