package import Core

extension AccessControlList {
    /// The ACLs that match a filter.
    package struct Search: Sendable {
        /// In no particular order.
        package var matches: [(key: KafkaUUID, value: AccessControlEntry)]
        /// The number of ACLs and resource patterns that were examined.
        package var cost: Int
    }

    /// Finds the ACLs that match a filter. Examines all ACLs only if it has neither a resource name nor a principal.
    package func search(_ filter: AccessControlFilter) -> Search {
        var ids: [KafkaUUID] = []
        var patterns: Set<ResourceKey> = []
        if let name = filter.resourceName {
            patterns = self.patterns(for: name, filter)
            for principals in patterns.compactMap({ self.resources[$0] }) {
                for hosts in principals.values(for: filter.principal) {
                    for rules in hosts.values(for: filter.host) { ids += rules.map(\.id) }
                }
            }
        } else if let principal = filter.principal {
            for held in self.holdings[ExactText(principal)]?.values ?? [] { ids += held.keys }
        } else {
            return Search(matches: self.entries.filter { filter.matches($0.value) }, cost: self.entries.count)
        }
        var search = Search(matches: [], cost: ids.count + patterns.count)
        for id in ids {
            if let entry = self.entries[id], filter.matches(entry) { search.matches.append((id, entry)) }
        }
        return search
    }

    /// The resource patterns that a filter with this name may match.
    private func patterns(for name: String, _ filter: AccessControlFilter) -> Set<ResourceKey> {
        var keys: Set<ResourceKey> = []
        for kind in self.kinds where filter.resourceType == .any || filter.resourceType == kind.type {
            keys.insert(ResourceKey(type: kind.type, pattern: kind.pattern, name: ExactText(name)))
            guard filter.patternType == .match else { continue }
            if kind.pattern == .literal { keys.insert(.literal(kind.type, AccessControlEntry.wildcard)) }
            if kind.pattern == .prefixed { keys.formUnion(self.prefixes(of: name, kind.type)) }
        }
        return keys
    }
}

extension PersistentDictionary where Key == ExactText {
    /// The value of a name, or all values if the name is nil.
    fileprivate func values(for name: String?) -> [Value] {
        guard let name else { return self.values }
        return self[ExactText(name)].map { [$0] } ?? []
    }
}
