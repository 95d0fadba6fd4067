package import Core
package import Messages
import Networking
import System
import Wire

/// The broker that receives a request.
package enum RequestTarget: Hashable, Sendable {
    case anyBroker
    case broker(NodeID)
}

// No records pass through these functions. A specialized copy for each type of request would only lengthen the build.
extension ClusterClient {
    /// Sends a request and waits for the response. May be called on any thread. If the response is lost, the request is
    /// sent again until the deadline, so it must be idempotent.
    ///
    /// - Throws: `timedOut`, `unauthenticated`, `unsupported`, `malformed` or `closed`.
    @_semantics("optimize.sil.specialize.generic.never")
    package func request<Message: KafkaRequest>(
        _ message: Message, newest: Int16 = Message.validVersions.upperBound, to target: RequestTarget = .anyBroker,
        timeout: Interval = .seconds(30)
    ) async throws(ClientError) -> Message.Response {
        let ended = Result<Message.Response, ClientError>.failure(ClientError(.closed, "the client's thread has ended"))
        return try await awaitCompletion(ifDropped: ended) { completion in
            self.loop.execute {
                self.ask(message, newest: newest, of: target, deadline: self.loop.now + timeout, completion: completion)
            }
        }.get()
    }

    /// The latest version of an API that a broker serves.
    ///
    /// - Throws: `timedOut`, or `unsupported` if it serves none.
    package func version(of key: APIKey, at node: NodeID, timeout: Interval) async throws(ClientError) -> Int16 {
        let response = try await self.request(ApiVersionsRequest(), newest: 0, to: .broker(node), timeout: timeout)
        guard let api = response.apiKeys.first(where: { $0.apiKey == key.rawValue }) else {
            throw ClientError(.unsupported, "broker \(node) does not support \(key)")
        }
        return api.maxVersion
    }

    private func attemptTimeout(of key: APIKey) -> Interval {
        (key.needsController ? self.configuration.forwardedTimeout : nil) ?? self.configuration.requestTimeout
    }

    /// Sends a request from the loop.
    @_semantics("optimize.sil.specialize.generic.never")
    package func ask<Message: KafkaRequest>(
        _ message: Message, newest: Int16 = Message.validVersions.upperBound, of target: RequestTarget,
        deadline: Instant, completion: @escaping (Result<Message.Response, ClientError>) -> Void
    ) {
        self.loop.assertInEventLoop()
        switch target {
        case .anyBroker:
            self.anyBroker.ask(
                message, newest: newest, deadline: deadline, attemptTimeout: self.attemptTimeout(of: Message.apiKey),
                completion: completion)
        case .broker(let node):
            self.ask(message, newest: newest, broker: node, deadline: deadline, completion: completion)
        }
    }

    @_semantics("optimize.sil.specialize.generic.never")
    private func ask<Message: KafkaRequest>(
        _ message: Message, newest: Int16, broker node: NodeID, deadline: Instant,
        completion: @escaping (Result<Message.Response, ClientError>) -> Void
    ) {
        if self.isClosed { return completion(.failure(ClientError(.closed, "the client was closed"))) }
        guard self.loop.now < deadline else {
            return completion(.failure(ClientError(.timedOut, "broker \(node) did not respond in time")))
        }
        let again = { [weak self] in
            guard let self else { return completion(.failure(ClientError(.closed, "the client was closed"))) }
            _ = self.loop.schedule(after: .milliseconds(10)) {
                self.ask(message, newest: newest, broker: node, deadline: deadline, completion: completion)
            }
        }
        guard let channel = self.channel(to: node) else {
            if self.metadata.brokers[node] == nil { self.requestRefresh() }
            return again()
        }
        let timeout = min(self.attemptTimeout(of: Message.apiKey), deadline - self.loop.now)
        channel.send(message, newest: newest, timeout: timeout) { result in
            switch result {
            case .success(let response): completion(.success(response))
            case .failure(.disconnected) where Message.apiKey.needsController && self.loop.now >= deadline:
                completion(.failure(.noController(for: Message.apiKey, through: "broker \(node)")))
            case .failure(.disconnected): again()
            case .failure(let error): completion(.failure(ClientError(error, from: "broker \(node)")))
            }
        }
    }
}
