import Core

/// The entries and bytes of the registry, and whose they are. An account may hold half of what the others leave.
struct RegistryUsage: Sendable {
    enum Entry: Hashable {
        case schema(SchemaKey)
        case version(VersionKey)
        case settings(Subject)
        case context(ExactText)
    }

    struct Amount {
        /// Versions and settings.
        var count = 0
        var bytes = 0
        /// A context keeps its next id, so it counts even after its schemas are deleted.
        var contexts = 0
    }

    private var entries = PersistentDictionary<Entry, (owner: ExactText, amount: Amount)>()
    private var held = PersistentDictionary<ExactText, Amount>()
    private(set) var total = Amount()

    static let countMax = 100_000
    static let bytesMax = 256 << 20

    func owner(of entry: Entry) -> String { self.entries[entry]?.owner.text ?? "" }

    mutating func apply(_ record: RegistryRecord) {
        guard let (entry, owner, amount) = Self.charge(of: record) else { return }
        if let old = self.entries.removeValue(forKey: entry) { self.add(old.amount, times: -1, to: old.owner) }
        guard let amount else { return }
        self.entries[entry] = (owner, amount)
        self.add(amount, times: 1, to: owner)
    }

    /// Throws unless the new entries among `records` fit. They have one owner.
    func checkRoom(for records: [RegistryRecord]) throws(RegistryError) {
        let charges = records.compactMap(Self.charge).filter { self.entries[$0.entry] == nil }
        guard let owner = charges.first(where: { $0.amount != nil })?.owner else { return }
        let own = self.held[owner] ?? Amount()
        func fits(_ part: KeyPath<Amount, Int>, _ limit: Int) -> Bool {
            let wanted = charges.reduce(0) { $0 + ($1.amount?[keyPath: part] ?? 0) }
            let free = limit - self.total[keyPath: part]
            return wanted == 0 || wanted <= (owner.text.isEmpty ? free : (free - own[keyPath: part]) / 2)
        }
        guard fits(\.contexts, Registry.contextsMax) else {
            throw RegistryError(
                .tooLarge,
                "The registry may have \(Registry.contextsMax) contexts at most, and an account half of what the others "
                    + "leave. Use an existing context.")
        }
        guard !fits(\.count, Self.countMax) || !fits(\.bytes, Self.bytesMax) else { return }
        throw RegistryError(
            .tooLarge,
            "The registry holds \(Self.countMax) versions and \(Self.bytesMax >> 20) MiB at most, and an account half of "
                + "what the others leave. Delete versions permanently.")
    }

    private mutating func add(_ amount: Amount, times sign: Int, to owner: ExactText) {
        var own = self.held[owner] ?? Amount()
        own.count += sign * amount.count
        own.bytes += sign * amount.bytes
        own.contexts += sign * amount.contexts
        precondition(min(own.count, own.bytes, own.contexts) >= 0, "an account has released more than it held")
        self.held[owner] = own.count == 0 && own.bytes == 0 && own.contexts == 0 ? nil : own
        self.total.count += sign * amount.count
        self.total.bytes += sign * amount.bytes
        self.total.contexts += sign * amount.contexts
    }

    /// The amount is nil for a tombstone.
    private static func charge(of record: RegistryRecord) -> (entry: Entry, owner: ExactText, amount: Amount?)? {
        switch record {
        case .schema(let key, let schema, let owner):
            (.schema(key), ExactText(owner), schema.map { Amount(bytes: $0.size) })
        case .version(let key, let version, let owner):
            (.version(key), ExactText(owner), version.map { _ in Amount(count: 1) })
        case .settings(let scope, let settings, let owner):
            (.settings(scope), ExactText(owner), settings.map { _ in Amount(count: 1) })
        case .nextID(let context, _, let owner): (.context(context), ExactText(owner), Amount(contexts: 1))
        case .floor, .formerSchema: nil
        }
    }
}

extension Registry {
    /// The account that has first registered a schema; empty for operators.
    package func owner(of key: SchemaKey) -> String { self.usage.owner(of: .schema(key)) }
}
