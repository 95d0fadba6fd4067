package import Core
import Synchronization

/// Counts the parsed schemas that one request keeps against the share of its account, until the claim is dropped.
/// Thread-safe.
///
/// A request beyond the share does not fail. It asks the catalog for each record, which may parse the schema again.
package final class SchemaClaim: Sendable {
    private let catalog: SchemaCatalog
    private let account: Account
    private let weight = Mutex(0)

    package init(on catalog: SchemaCatalog, for account: Account) {
        self.catalog = catalog
        self.account = account
    }

    deinit {
        let weight = self.weight.withLock { $0 }
        self.catalog.claims.withLock { [account] in $0.add(-weight, for: account) }
    }

    /// Adds a schema that the catalog has just returned to the claim. Returns false if the request must not keep it.
    ///
    /// Each call counts, because the catalog may have parsed another copy since the last call.
    package func covers(_ key: SchemaKey, in registry: Registry) -> Bool {
        guard let weight = self.catalog.weight(of: key, in: registry),
            self.catalog.claims.withLock({ $0.take(weight, for: self.account) })
        else { return false }
        self.weight.withLock { $0 += weight }
        return true
    }
}
