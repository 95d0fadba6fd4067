import Core
import Messages
import Networking
package import Replicas
import Synchronization
import System
import Wire

/// Sends what clients ask of the controller, in the order in which they asked. Thread-safe.
///
/// One request is in flight, and it is repeated before the next one is sent, so the order also holds when the controller
/// changes. The queue has its own connection, so that heartbeats and ISR changes never wait behind clients.
///
/// A request may be repeated after its first attempt has worked. A new topic then gets TOPIC_ALREADY_EXISTS.
package final class ForwardingQueue: NodeComponent {
    enum Failure: Error, CustomStringConvertible {
        case tooManyRequests
        case timedOut
        case controllersLost
        case failed(ChannelError)

        var description: String {
            switch self {
            case .tooManyRequests: "too many requests wait for the controller"
            case .timedOut: "no controller has responded in time; check that a majority of the controllers is running"
            case .controllersLost: "the connection to the controller was lost repeatedly"
            case .failed(let error): "\(error)"
            }
        }
    }

    package let channel: ControllerChannel
    /// What starts each request. The first one is in flight.
    private let waiting = Mutex<ArraySlice<@Sendable () -> Void>>([])

    /// How long a request waits for a controller, like Kafka's `request.timeout.ms` of the broker.
    private static let timeout = Interval.seconds(30)
    /// The maximum number of lost connections before the request fails. If the connection to the controller is lost,
    /// the request is sent to the next one. If that happens repeatedly, the request itself may be the cause.
    private static let lossesMax = 2
    /// More requests than this could not be answered within the timeout.
    private static let waitingMax = 10_000

    package init(channel: ControllerChannel) {
        self.channel = channel
    }

    /// - Parameters:
    ///   - isMisdirected: whether a response says that the node is not the active controller.
    ///   - completion: called once, on the loop of the channel unless the queue is full.
    func send<Message: KafkaRequest>(
        _ message: Message, isMisdirected: @escaping @Sendable (Message.Response) -> Bool,
        completion: @escaping @Sendable (Result<Message.Response, Failure>) -> Void
    ) {
        let deadline = self.channel.loop.clock.monotonic + Self.timeout
        let start: @Sendable () -> Void = {
            self.attempt(message, until: deadline, isMisdirected) { result in
                completion(result)
                self.startNext()
            }
        }
        let countBefore = self.waiting.withLock { waiting in
            defer { if waiting.count < Self.waitingMax { waiting.append(start) } }
            return waiting.count
        }
        if countBefore == 0 { start() }
        if countBefore >= Self.waitingMax { completion(.failure(.tooManyRequests)) }
    }

    /// The loops of the node were stopped. Releases the waiting requests.
    package func abandon() { self.waiting.withLock { $0 = [] } }

    private func startNext() {
        let next = self.waiting.withLock { waiting in
            // A slice would keep the request in memory after it was removed.
            waiting[waiting.startIndex] = {}
            waiting.removeFirst()
            return waiting.first
        }
        next?()
    }

    private func attempt<Message: KafkaRequest>(
        _ message: Message, until deadline: Instant, _ isMisdirected: @escaping @Sendable (Message.Response) -> Bool,
        _ finish: @escaping @Sendable (Result<Message.Response, Failure>) -> Void
    ) {
        let losses = Atomic(0)
        self.channel.perform(timeout: deadline - self.channel.loop.clock.monotonic) { channel, retry in
            channel.send(message, timeout: Self.timeout) { result in
                switch result {
                case .success(let response) where isMisdirected(response):
                    retry()
                case .success(let response):
                    finish(.success(response))
                case .failure(.disconnected):
                    let isRepeated = losses.wrappingAdd(1, ordering: .relaxed).newValue > Self.lossesMax
                    if isRepeated { finish(.failure(.controllersLost)) } else { retry() }
                case .failure(let error):
                    finish(.failure(.failed(error)))
                }
            }
        } expired: {
            finish(.failure(.timedOut))
        }
    }
}

extension ForwardingQueue {
    /// Sends a request with its header in an envelope, on behalf of `caller`.
    func send(
        _ frame: ByteSlice, from caller: Caller,
        completion: @escaping @Sendable (Result<ForwardedResponse, Failure>) -> Void
    ) {
        self.send(
            ForwardedRequest(envelope: EnvelopeRequest(frame, from: caller)),
            isMisdirected: { $0.envelope.errorCode == .notController }, completion: completion)
    }
}
