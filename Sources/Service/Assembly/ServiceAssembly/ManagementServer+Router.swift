import API
import Operations

extension ManagementServer.Content {
    /// The embedded console, the API and the catalog of tables.
    ///
    /// - Parameter catalog: nil without an object store.
    init(requests: RequestTasks, catalog: IcebergCatalog?) {
        self.init(
            file: { path in ConsoleFile(path: path).map { ($0.contentType, $0.bytes) } },
            api: { requests.start($0, as: $1) },
            catalog: { exchange, caller, scope in
                guard let catalog else {
                    return CatalogError(400, "This broker has no tables, because it lacks apus.cloud.store.").send(
                        on: exchange)
                }
                Task { await catalog.serve(exchange, as: caller, in: scope) }
            })
    }
}
