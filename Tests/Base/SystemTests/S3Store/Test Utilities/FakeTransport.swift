import Core
import Synchronization
import Testing

@testable import System

/// Gives prepared responses at once, and repeats the last one. It opens no connection and does not pause.
final class FakeTransport: S3Transport {
    typealias Response = Result<WebResponse, TransferError>

    /// What some requests to a store have led to.
    struct Outcome {
        /// The bytes or the entries of the last result, or the code and the reason of its error.
        var text: String
        var requests: [WebRequest]
        var pauses: [Interval]
    }

    let lastProgress = Instant(nanoseconds: 0)
    private let responses: [Response]
    private let sent = Mutex(Outcome(text: "", requests: [], pauses: []))

    private init(_ responses: [Response]) { self.responses = responses }

    func send(
        after delay: Interval, _ request: @escaping @Sendable () -> WebRequest,
        completion: @escaping @Sendable (Response) -> Void
    ) {
        let request = request()
        let index = self.sent.withLock { sent in
            sent.requests.append(request)
            sent.pauses.append(delay)
            return sent.requests.count - 1
        }
        completion(self.responses[min(index, self.responses.count - 1)])
    }

    func stop() {}

    /// Makes a request of the store `s3://bucket/own`.
    static func perform(
        _ request: ObjectRequest, _ responses: [Response], hasCredentials: Bool = true
    ) async throws -> Outcome {
        var settings = S3Settings(bucket: "bucket", prefix: "own/")
        settings.endpoint = "http://127.0.0.1:1"
        settings.credentials = hasCredentials ? Credentials(keyID: "key", secret: "secret") : nil
        let transport = FakeTransport(responses)
        let store = try ObjectStore.s3(
            settings, environment: ["AWS_EC2_METADATA_DISABLED": "true"], transport: transport)
        let loop = try EventLoop(name: "test")
        try loop.start()
        defer {
            store.stop()
            loop.stop()
        }
        let result: Result<String, ObjectStoreError> = await withCheckedContinuation { continuation in
            Self.begin(request, store, on: loop) { continuation.resume(returning: $0) }
        }
        var outcome = transport.sent.withLock { $0 }
        #expect(store.status[request.operation].requests == outcome.requests.count)
        switch result {
        case .success(let text): outcome.text = text
        case .failure(let error): outcome.text = "\(error.code): \(error.reason)"
        }
        return outcome
    }

    private static func begin(
        _ request: ObjectRequest, _ store: ObjectStore, on loop: EventLoop,
        done: @escaping ObjectStore.Completion<String>
    ) {
        switch request {
        case .put(let key, let parts): store.put(key, parts, on: loop) { done($0.map { "done" }) }
        case .delete(let keys): store.delete(keys, on: loop) { done($0.map { "done" }) }
        case .get(let key, let range):
            store.get(key, range: range, on: loop) { done($0.map { String(decoding: $0.array, as: UTF8.self) }) }
        case .folders(let prefix):
            store.folders(prefix: prefix, on: loop) { done($0.map { $0.joined(separator: " ") }) }
        case .list(let prefix, let after, let countMin):
            store.list(prefix: prefix, after: after, countMin: countMin, on: loop) { result in
                done(result.map { $0.map { "\($0.key)=\($0.size)" }.joined(separator: " ") })
            }
        }
    }
}

extension FakeTransport.Response {
    static func status(_ status: Int, _ body: String = "", headers: [String: String] = [:]) -> Self {
        .success(WebResponse(status: status, headers: headers, body: ByteSlice(Array(body.utf8))))
    }

    /// An error document, whose message must never be shown.
    static func error(_ status: Int, _ code: String, headers: [String: String] = [:]) -> Self {
        .status(status, "<Error><Code>\(code)</Code><Message>confidential</Message></Error>", headers: headers)
    }
}

extension WebRequest {
    /// The method, and the URL after the bucket.
    var line: String { "\(self.method) \(self.url.dropFirst("http://127.0.0.1:1/bucket".count))" }

    var bodyText: String { String(decoding: (self.body ?? []).flatMap(\.array), as: UTF8.self) }
}
