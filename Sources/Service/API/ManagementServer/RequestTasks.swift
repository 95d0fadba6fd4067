import Administration
import Client
package import Networking
package import Serving

/// Gives each request of the API a task, and a client that acts as the caller.
///
/// Waking a thread costs more than a small request does. So a small request of a brief route stays on the management loop,
/// together with its Kafka connections. All others run in the thread pool, and use the service loop.
package struct RequestTasks: Sendable {
    private let router: Router
    private let clients: ServiceClients
    private let ownClients: ServiceClients
    /// A closed client sends no request, and still tells the time.
    private let clock: ClusterClient

    /// A body of this size holds up the loop for a few milliseconds at most.
    private static let briefBytesMax = 8 << 10

    /// - Parameter ownClients: run on the management loop.
    package init(router: Router, clients: ServiceClients, ownClients: ServiceClients) {
        self.router = router
        self.clients = clients
        self.ownClients = ownClients
        self.clock = clients.makeClient(id: ServiceClients.userClientID)
        self.clock.close()
    }

    /// Only on the management loop. The task is cancelled if the client leaves.
    package func start(_ exchange: HTTPExchange, as caller: Caller) {
        guard let match = self.router.match(exchange) else { return }
        let task: Task<Void, Never>
        if exchange.head.isReadOfSchema {
            // Each consumer reads schemas by id. That seldom waits, so it needs no client.
            task = Task.immediate { await self.router.serve(exchange, match, as: caller, admin: Admin(self.clock)) }
        } else if match.route.declaration.isBrief, exchange.head.contentLength ?? .max <= Self.briefBytesMax {
            task = exchange.handleOnLoop { await self.serve(exchange, match, as: caller, self.ownClients) }
        } else {
            task = Task { await self.serve(exchange, match, as: caller, self.clients) }
        }
        exchange.whenGone { task.cancel() }
    }

    private func serve(_ exchange: HTTPExchange, _ match: Router.Match, as caller: Caller, _ clients: ServiceClients)
        async
    {
        await clients.withClient(as: caller) { client in
            // Closing the client ends its requests, which do not notice a cancellation.
            await withTaskCancellationHandler {
                await self.router.serve(exchange, match, as: caller, admin: Admin(client))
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
