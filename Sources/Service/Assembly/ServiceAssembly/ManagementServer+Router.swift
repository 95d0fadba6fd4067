import API
import Administration
import Client
import Networking
import Operations
import Serving

extension ManagementServer.Content {
    /// The embedded console, and an API whose handlers each get a task and a client that acts as the caller.
    ///
    /// - Parameter catalog: nil without an object store.
    init(router: Router, catalog: IcebergCatalog?, clients: ServiceClients) {
        // A closed client sends no request, and still tells the time.
        let clock = clients.makeClient(id: ServiceClients.userClientID)
        clock.close()
        self.init(
            file: { path in ConsoleFile(path: path).map { ($0.contentType, $0.bytes) } },
            api: { exchange, caller in
                // Each consumer reads schemas by id. That seldom waits, and takes less than the hops to other threads.
                let task =
                    exchange.head.isReadOfSchema
                    ? Task.immediate { await router.serve(exchange, as: caller, admin: Admin(clock)) }
                    : Task { await Self.serve(exchange, as: caller, router, clients) }
                exchange.whenGone { task.cancel() }
            },
            catalog: { exchange, caller, scope in
                guard let catalog else {
                    return CatalogError(400, "This broker has no tables, because it lacks apus.cloud.store.").send(
                        on: exchange)
                }
                Task { await catalog.serve(exchange, as: caller, in: scope) }
            })
    }

    private static func serve(_ exchange: HTTPExchange, as caller: Caller, _ router: Router, _ clients: ServiceClients)
        async
    {
        await clients.withClient(as: caller) { client in
            // Closing the client ends its requests, which do not notice a cancellation.
            await withTaskCancellationHandler {
                await router.serve(exchange, as: caller, admin: Admin(client))
            } onCancel: {
                client.close()
            }
        }
    }
}

extension HTTPRequestHead {
    /// With `format`, the schema may have to be parsed.
    fileprivate var isReadOfSchema: Bool {
        let prefix = "/schemas/ids/".utf8
        return self.path.utf8.starts(with: prefix)
            && !self.path.utf8.dropFirst(prefix.count).contains(UInt8(ascii: "/"))
            && self.query.utf8.split(separator: UInt8(ascii: "&")).allSatisfy {
                $0.starts(with: "subject=".utf8) || $0.starts(with: "fetchMaxId=".utf8)
            }
    }
}
