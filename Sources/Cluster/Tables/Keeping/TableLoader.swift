import Core
import Wire

/// Finds the metadata file from which a table continues, and reads it with its manifests.
///
/// That is the one in `__apus_tables`. If that log may have lost records, or the file cannot be read, it is the newest one
/// whose files all exist. Each has its own positions, so neither choice repeats a row.
///
/// Transitions: announcing -> listing -> metadata -> list -> manifests; after a fault, the metadata of the next candidate.
struct TableLoader: Sendable {
    /// The file whose data files need no check.
    private var trusted: TableKey?
    private let recorded: TableKey?
    private var phase = Phase.announcing
    private var usable: Set<TableKey> = []
    /// The next one is last.
    private var candidates: [TableKey] = []
    private var firstFault: String?
    /// The highest ones that the table is known to have used.
    private(set) var generation: Int64 = 0
    private(set) var number: Int64 = 0

    /// Higher generations and numbers were not counted by a coordinator, and could overflow.
    private static let countMax: Int64 = 1 << 53

    private enum Phase {
        case announcing, listing
        case metadata(TableKey)
        case list(TableContent, TableKey)
        case manifests(TableContent, ManifestFile, rest: ArraySlice<ManifestFile>)
    }

    enum Progress {
        case perform(TableStep)
        case loaded(TableContent, warning: String?)
        /// The store has nothing of the table.
        case empty
        case failed(cause: String)
    }

    /// The first step is `announce`.
    init(recorded: TableKey?, mayBeOutdated: Bool) {
        self.recorded = recorded
        self.trusted = mayBeOutdated ? nil : recorded
    }

    mutating func completed(_ outcome: TableStep.Outcome) -> Progress {
        let key: TableKey
        switch self.phase {
        case .announcing:
            self.phase = .listing
            return .perform(.list)
        case .listing: return self.listed(outcome.keys.filter { max($0.generation, $0.number) < Self.countMax })
        case .metadata(let read), .list(_, let read): key = read
        case .manifests(_, let manifest, _): key = manifest.key
        }
        guard let bytes = outcome.bytes else { return self.reject(key, "\(key) is missing") }
        do {
            return try self.read(bytes)
        } catch {
            return self.reject(key, "\(key) is damaged (\(error))")
        }
    }

    private mutating func listed(_ keys: [TableKey]) -> Progress {
        self.usable = Set(keys)
        self.candidates = keys.filter { $0.kind == .metadata }.sorted { ($0.number, $0) < ($1.number, $1) }
        self.generation = keys.reduce(self.recorded?.generation ?? 0) { max($0, $1.generation) }
        self.number = max(self.candidates.last?.number ?? 0, self.recorded?.number ?? 0)
        guard keys.contains(where: { $0.kind == .metadata || $0.kind == .rows }) else { return .empty }
        // A file is written after the commit of the one before. So the second after the record proves a lost record.
        if let trusted = self.trusted, self.number - trusted.number < 2 {
            self.candidates.append(trusted)
        } else {
            self.trusted = nil
        }
        return self.tryNext()
    }

    private mutating func tryNext() -> Progress {
        guard let key = self.candidates.popLast() else {
            let fault = self.firstFault ?? "its metadata files are missing"
            return .failed(
                cause: "the table cannot be read from the store: \(fault); restore the files, or run "
                    + "'apus tables rebuild'")
        }
        self.phase = .metadata(key)
        return .perform(.get(key))
    }

    private mutating func reject(_ key: TableKey, _ fault: String) -> Progress {
        self.usable.remove(key)
        self.firstFault = self.firstFault ?? fault
        self.trusted = nil
        return self.tryNext()
    }

    private mutating func read(_ bytes: ByteSlice) throws -> Progress {
        switch self.phase {
        case .announcing, .listing: preconditionFailure("no object was requested")
        case .metadata(let key):
            let metadata = try TableMetadata(encoded: bytes)
            guard metadata.id == key.table, metadata.lastSequenceNumber < Self.countMax,
                let list = metadata.currentSnapshot?.manifestList, let text = metadata.properties[TableLedger.property],
                let payload = Base64.decode(text.utf8)
            else { return self.reject(key, "\(key) was not written for this table") }
            do {
                let ledger = try TableLedger(payload: ByteSlice(payload))
                self.phase = .list(TableContent(key: key, metadata: metadata, ledger: ledger), list)
                return .perform(.get(list))
            } catch {
                return .failed(
                    cause: "\(key) is from a later release or damaged; upgrade all brokers, or delete that file")
            }
        case .list(let content, _):
            let manifests = try ManifestFile.list(in: bytes)
            if let absent = manifests.first(where: { !self.usable.contains($0.key) }) {
                return self.reject(absent.key, "\(absent.key) is missing")
            }
            return self.proceed(content, with: manifests[...])
        case .manifests(var content, let manifest, let rest):
            let entries = try ManifestFile.entries(in: bytes).filter { $0.status != .deleted }
            if self.trusted == nil, let absent = entries.first(where: { !self.usable.contains($0.file.key) }) {
                return self.reject(manifest.key, "\(absent.file.key) is missing")
            }
            let before = content.files.count
            content.insert(TableContent.Manifest(file: manifest, bytes: bytes), entries: entries)
            guard Int64(content.files.count - before) == manifest.liveFileCount else {
                return self.reject(content.key, "\(manifest.key) does not match its list")
            }
            return self.proceed(content, with: rest)
        }
    }

    private mutating func proceed(_ content: TableContent, with manifests: ArraySlice<ManifestFile>) -> Progress {
        if let next = manifests.first {
            self.phase = .manifests(content, next, rest: manifests.dropFirst())
            return .perform(.get(next.key))
        }
        var loaded = content
        loaded.key.generation = self.generation
        guard self.trusted == nil else { return .loaded(loaded, warning: nil) }
        loaded.key.number = self.number
        // The files of the other snapshots were not checked.
        loaded.metadata.expire(keeping: 1)
        let reason = self.firstFault ?? "__apus_tables may lack its last commits"
        return .loaded(loaded, warning: "the table continues from \(content.key), because \(reason)")
    }
}
