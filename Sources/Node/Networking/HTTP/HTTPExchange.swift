package import Core
import Synchronization
package import System
import Wire

/// An HTTP request and its response. Thread-safe: calls take effect on the loop, in their order.
///
/// The handler completes it with `respond`, with `begin` and `end`, or with `abort`. The next request of the connection
/// waits until then. Calls after the completion have no effect, or fail with `gone`.
package final class HTTPExchange: @unchecked Sendable {
    // Unchecked: the mutable state is accessed on the loop only, and by `deinit`.

    package let head: HTTPRequestHead
    /// Its `principal` owns the memory of the body.
    package let connection: Connection
    private let rules: HTTPRules
    private let hasLeft = Atomic(false)
    /// Nil after the completion, or when the client is gone.
    private var driver: HTTPConnection?
    private var observers: [@Sendable () -> Void] = []
    /// Whether `handleOnLoop` has started the handler.
    private var isHandledOnLoop = false
    private var kept: [AnyObject] = []
    var claim: HTTPBodyMemory.Claim?

    init(head: HTTPRequestHead, connection: Connection, driver: HTTPConnection, rules: HTTPRules) {
        self.head = head
        self.connection = connection
        self.driver = driver
        self.rules = rules
    }

    package var loop: EventLoop { self.connection.loop }
    package var peer: SocketAddress { self.connection.peer }
    /// Whether the connection has TLS.
    package var isSecure: Bool { self.connection.security.usesTLS }

    /// Runs the handler as a task on the loop. Its calls take effect at once, so a response that is ready takes one write to the
    /// socket. Only on the loop, before any other call.
    package func handleOnLoop(_ handler: @escaping @Sendable () async -> Void) -> Task<Void, Never> {
        self.loop.assertInEventLoop()
        self.isHandledOnLoop = true
        return Task(executorPreference: self.loop) { await handler() }
    }

    // MARK: The body

    /// Passes the next piece of the body to `completion` on the loop, or nil at its end. Only one read at a time.
    ///
    /// The socket is read only during such a call, and the first one sends `100 Continue`. The bytes count towards the
    /// limits of memory until `release` or the completion.
    package func read(_ completion: @escaping @Sendable (Result<[UInt8]?, HTTPFailure>) -> Void) {
        self.perform({ $0.read(completion) }, otherwise: { completion(.failure(.gone)) })
    }

    /// The same for a task.
    package func read() async throws(HTTPFailure) -> ByteSlice? { try await self.nextPiece().map { ByteSlice($0) } }

    /// Reads the whole body. One that announces more than the limit is refused before it is sent.
    package func readAll() async throws(HTTPFailure) -> [UInt8] {
        guard self.head.contentLength ?? 0 <= self.rules.bodyBytesMax else { throw .tooLarge }
        var body: [UInt8] = []
        while body.count != self.head.contentLength, let piece = try await self.nextPiece() {
            guard body.count + piece.count <= self.rules.bodyBytesMax else { throw .tooLarge }
            body += piece
        }
        return body
    }

    private func nextPiece() async throws(HTTPFailure) -> [UInt8]? {
        try await awaitCompletion(ifDropped: Result<[UInt8]?, HTTPFailure>.failure(.gone)) { self.read($0) }.get()
    }

    /// The handler no longer holds `count` of the bytes that it has read.
    package func release(_ count: Int) { _ = self.execute { self.claim?.shrink(by: count) } }

    // MARK: The response

    /// Claims further memory for the response until that is sent, before the work that makes it.
    package func reserve(_ count: Int) async throws(HTTPFailure) {
        try await awaitCompletion(ifDropped: Result<Void, HTTPFailure>.failure(.gone)) { completion in
            self.perform(
                { completion($0.reserve(count) ? .success(()) : .failure(.backlogged)) },
                otherwise: { completion(.failure(.gone)) })
        }.get()
    }

    /// Sends a whole response. The headers that frame it are added. A large response to GET is replaced by an error if its
    /// account has too many unread ones.
    package func respond(_ status: Int, headers: HTTPHeaders = [:], body: [UInt8] = []) {
        self.perform { $0.respond(HTTPResponseHead(status, headers: headers), body: body) }
    }

    /// Begins a streamed response. The body of the request can still be read.
    ///
    /// - Parameter length: the size of the body, if it is known. The handler then writes exactly that much, or aborts.
    package func begin(_ status: Int, headers: HTTPHeaders = [:], length: Int? = nil) {
        self.perform { $0.begin(HTTPResponseHead(status, headers: headers), length: length) }
    }

    /// Sends a part of a streamed response, and calls `completion` on the loop when there is room for the next.
    package func write(_ bytes: [UInt8], _ completion: @escaping @Sendable (Result<Void, HTTPFailure>) -> Void) {
        self.perform({ $0.write(bytes, completion) }, otherwise: { completion(.failure(.gone)) })
    }

    /// The same for a task.
    package func write(_ bytes: [UInt8]) async throws(HTTPFailure) {
        try await awaitCompletion(ifDropped: Result<Void, HTTPFailure>.failure(.gone)) { self.write(bytes, $0) }.get()
    }

    /// Ends a streamed response.
    package func end() { self.perform { $0.end() } }

    /// Closes the connection, so that the client sees an incomplete response.
    package func abort() { self.perform { _ in self.connection.close(.requested("the response was aborted")) } }

    // MARK: The end

    /// Whether the connection was closed before the completion.
    package var isGone: Bool { self.hasLeft.load(ordering: .relaxed) }

    /// Calls `observer` once on the loop if the connection is or was closed before the completion.
    package func whenGone(_ observer: @escaping @Sendable () -> Void) {
        self.perform({ _ in self.observers.append(observer) }, otherwise: { if self.isGone { observer() } })
    }

    /// Retains `object` until the completion, or until the handler of a client that is gone has dropped the exchange. Only
    /// on the loop.
    package func keep(_ object: AnyObject) {
        self.loop.assertInEventLoop()
        self.kept.append(object)
    }

    func completed() {
        self.driver = nil
        self.observers = []
        self.kept = []
        self.claim = nil
    }

    func disconnected() {
        self.hasLeft.store(true, ordering: .relaxed)
        self.driver = nil
        let observers = self.observers
        self.observers = []
        for observer in observers { observer() }
    }

    private func perform(
        _ work: @escaping @Sendable (HTTPConnection) -> Void, otherwise: @escaping @Sendable () -> Void = {}
    ) {
        let isAccepted = self.execute {
            if let driver = self.driver { work(driver) } else { otherwise() }
        }
        if !isAccepted { otherwise() }
    }

    /// Only the task of `handleOnLoop` is certain to run outside of the driver's calls. The work of other handlers is queued.
    private func execute(_ work: @escaping EventLoop.Work) -> Bool {
        guard self.loop.isInEventLoop, self.isHandledOnLoop else { return self.loop.execute(work) }
        work()
        return true
    }
}
