import Console
import KafkaClient
import ManagementAPI
import ManagementServer
import Networking
import ServiceContext
import Serving

extension ManagementServer.Content {
    /// The embedded console, and an API whose handlers each get a task and a client that acts as the caller.
    init(router: Router, clients: ServiceClients) {
        self.init(
            file: { path in ConsoleFile(path: path).map { ($0.contentType, $0.bytes) } },
            api: { exchange, caller in
                let task = Task {
                    await clients.withClient(as: caller) { client in
                        // Closing the client ends its requests, which do not notice a cancellation.
                        await withTaskCancellationHandler {
                            await router.serve(exchange, as: caller, admin: Admin(client))
                        } onCancel: {
                            client.close()
                        }
                    }
                }
                exchange.whenGone { task.cancel() }
            })
    }
}
