import Administration
import Client
package import Networking
package import Serving
import Synchronization

/// Gives each request of the API a task, and a client that acts as the caller.
///
/// Waking a thread costs more than a small request does. So a few small requests of brief routes stay on the management loop,
/// together with their Kafka connections. All others run in the thread pool, and use the service loop.
package final class RequestTasks: Sendable {
    private let router: Router
    private let clients: ServiceClients
    private let runtime: ClientRuntime
    /// A closed client sends no request, and still tells the time.
    private let clock: ClusterClient
    /// The bytes that further requests on the loop may have. All bodies may arrive at once, with a record in every two bytes.
    private let bytesLeft = Atomic(16 << 10)

    /// A smaller body counts as this size, so at most 64 requests have a Kafka client on the loop.
    private static let countedBytesMin = 256

    /// - Parameter loop: the management loop.
    package init(router: Router, clients: ServiceClients, on loop: ServiceLoop) {
        self.router = router
        self.clients = clients
        self.runtime = ClientRuntime(sharing: loop.network)
        self.clock = clients.makeClient(id: ServiceClients.userClientID)
        self.clock.close()
    }

    /// Only on the management loop. The task is cancelled if the client leaves.
    package func start(_ exchange: HTTPExchange, as caller: Caller) {
        guard let match = self.router.match(exchange) else { return }
        let size = max(exchange.head.contentLength ?? .max, Self.countedBytesMin)
        let task: Task<Void, Never>
        if exchange.head.isReadOfSchema {
            // Each consumer reads schemas by id. That seldom waits, so it needs no client.
            task = Task.immediate { await self.router.serve(exchange, match, as: caller, admin: Admin(self.clock)) }
        } else if match.route.declaration.isBrief, size <= self.bytesLeft.load(ordering: .relaxed) {
            self.bytesLeft.subtract(size, ordering: .relaxed)
            task = exchange.handleOnLoop {
                await self.serve(exchange, match, as: caller, on: self.runtime)
                self.bytesLeft.add(size, ordering: .relaxed)
            }
        } else {
            task = Task { await self.serve(exchange, match, as: caller, on: nil) }
        }
        exchange.whenGone { task.cancel() }
    }

    private func serve(_ exchange: HTTPExchange, _ match: Router.Match, as caller: Caller, on runtime: ClientRuntime?)
        async
    {
        await self.clients.withClient(as: caller, on: runtime) { client in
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
