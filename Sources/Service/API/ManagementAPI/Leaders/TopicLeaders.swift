import Administration
import Client
package import Core
package import Messages
package import Metadata
import Networking
import Serving
import System
import Wire

/// Sends requests to the leaders of one topic, as the caller. The leaders are those in this node's metadata.
package struct TopicLeaders: Sendable {
    package let name: String
    package let id: TopicID
    /// The account of the caller.
    package let account: Account
    private let user: String
    private let node: APINode
    private let cluster: ClusterClient
    /// Nil for reads, which gain nothing without their response.
    private let pauses: WritePauses?

    /// Why a request has no response.
    package struct Failure: Error {
        package var error: APIError
        /// Whether the broker may have executed the request.
        package var wasSent: Bool

        package init(error: APIError, wasSent: Bool) {
            self.error = error
            self.wasSent = wasSent
        }
    }

    /// How long a request waits for its connection.
    private static let connectMax = Interval.seconds(3)
    /// A throttled caller gets its response after at most this time.
    private static let throttleMax = Interval.seconds(30)

    package init(_ topic: TopicImage, _ call: Call, pauses: WritePauses? = nil) {
        self.name = topic.name
        self.id = topic.id
        self.account = call.caller.account
        self.user = call.caller.principal.name
        self.node = call.node
        self.cluster = call.admin.cluster
        self.pauses = pauses
    }

    package var now: Instant { self.cluster.now }

    package var time: Timestamp { self.cluster.wallTime }

    /// - Throws: 404 if the topic was deleted meanwhile.
    package func topic() throws(APIError) -> TopicImage {
        guard let topic = self.node.image.topic(id: self.id) else {
            throw APIError(.unknownTopicOrPartition, "topic '\(self.name)' was deleted")
        }
        return topic
    }

    /// Sends each broker its request once, all at the same time.
    package func send<Message: KafkaRequest>(
        _ requests: [NodeID: Message], timeout: Interval
    ) async -> [NodeID: Result<Message.Response, Failure>] {
        let responses = await requests.concurrentMap { broker, request in
            (broker, await self.send(request, to: broker, timeout: timeout))
        }
        return Dictionary(uniqueKeysWithValues: responses)
    }

    /// Waits for the throttle time of a response, during which the broker reads no further request.
    package func obey(throttleMs: Int32) async throws {
        guard throttleMs > 0 else { return }
        let pause = min(.milliseconds(Int64(throttleMs)), Self.throttleMax)
        self.pauses?.begin(pause, for: self.user, now: self.now)
        try await self.pause(pause)
    }

    /// Waits for what is left of the throttle times of the user's earlier writes.
    package func obeyEarlierThrottles() async throws {
        if let rest = self.pauses?.rest(for: self.user, now: self.now) { try await self.pause(rest) }
    }

    /// - Throws: `CancellationError` if the client has left.
    package func pause(_ interval: Interval) async throws {
        try await self.cluster.sleep(for: interval)
    }

    /// Sends a broker a request once.
    package func send<Message: KafkaRequest>(
        _ message: Message, to broker: NodeID, timeout: Interval
    ) async -> Result<Message.Response, Failure> {
        guard broker != .none else {
            return .failure(
                Failure(error: APIError(.leaderNotAvailable, "the partition has no leader"), wasSent: false))
        }
        let deadline = self.now + Self.connectMax
        return await awaitCompletion(ifDropped: .failure(Self.unreachable(broker))) { completion in
            self.cluster.loop.execute {
                self.connect(to: broker, until: deadline) { channel in
                    guard let channel else { return completion(.failure(Self.unreachable(broker))) }
                    channel.send(message, timeout: timeout) { result in
                        completion(
                            result.mapError {
                                Failure(error: .unavailable("broker \(broker): \($0)"), wasSent: true)
                            })
                    }
                }
            }
        }
    }

    /// Runs on the client's loop.
    private func connect(to broker: NodeID, until deadline: Instant, then use: @escaping (RequestChannel?) -> Void) {
        if let channel = self.cluster.channel(to: broker) { return use(channel) }
        let isUp = self.node.image.brokers[broker]?.isFenced == false
        guard isUp, !self.cluster.isClosed, self.now < deadline else { return use(nil) }
        if self.cluster.metadata.brokers[broker] == nil { self.cluster.requestRefresh() }
        _ = self.cluster.loop.schedule(after: .milliseconds(2)) { self.connect(to: broker, until: deadline, then: use) }
    }

    private static func unreachable(_ broker: NodeID) -> Failure {
        Failure(error: APIError(.brokerNotAvailable, "broker \(broker) cannot be reached"), wasSent: false)
    }
}
