package import ApusCore
import EventLoop
package import KafkaPrimitives
package import KafkaProtocol
package import Networking

/// A request of a client or another node: its header, its body, and where to send the response.
///
/// A handler must complete the request exactly once: with `respond`, with `finishWithoutResponse` if the protocol has
/// no response (acks=0), or by closing the connection. It may do so later and from any thread. Responses are always
/// sent in the order of the requests.
package struct Request: Sendable {
    /// The connection that received the request. For a request in an envelope, this is the connection of the forwarding
    /// broker.
    package let connection: Connection
    let slot: ResponseSlot
    /// The whole frame including the header.
    private(set) var frame: ByteSlice
    package let apiKey: APIKey
    package let apiVersion: Int16
    package let correlationID: Int32
    /// The client that sent the request. For a request in an envelope, this is the original client.
    package let caller: Caller
    /// The frame without the header.
    package private(set) var body: ByteSlice
    /// When the last byte of the frame was received.
    package let receivedAt: Instant
    let metrics: RequestMetrics
    /// The envelope of a forwarded request. The response is sent within the envelope's response.
    var envelope: Envelope?
    /// Records the processing times; nil for a request in an envelope, because the envelope's times are recorded.
    var times: RequestTimes?
    /// The client quotas; nil if there are none or if they do not apply to the request.
    var throttle: ClientThrottle?
    /// The loop for large requests, if it handles this one.
    private(set) var largeRequestLoop: EventLoop?
    /// Whether the handler runs on a thread that may wait for the disk.
    private(set) var mayWait = false
    /// The maximum number of array elements in the body: `decode` throws `tooManyElements` if there are more.
    var elementsMax = Int.max

    /// The loop that handles the request.
    var loop: EventLoop { self.largeRequestLoop ?? self.connection.loop }

    /// Decodes the body. Additional bytes at the end are ignored, as in Kafka. For example, librdkafka appends three
    /// zero bytes to a flexible Metadata request for all topics.
    ///
    /// - Throws: `DecodeError` if the body is invalid. The connection is then closed.
    func decode<Message: KafkaRequest>(_: Message.Type) throws(DecodeError) -> Message {
        var reader = ByteReader(self.body)
        reader.elementsLeft = self.elementsMax
        return try Message(from: &reader, version: self.apiVersion)
    }

    /// The request with another `elementsMax`.
    func limited(toElements count: Int) -> Request {
        var request = self
        request.elementsMax = count
        return request
    }

    /// The request for a thread that may wait for the disk.
    var allowedToWait: Request {
        var request = self
        request.mayWait = true
        return request
    }

    /// The request for the loop for large requests.
    func handled(on loop: EventLoop) -> Request {
        var request = self
        request.largeRequestLoop = loop
        return request
    }

    /// The request without its bytes, for delayed responses. This releases the receive buffer for other requests.
    func withoutBytes() -> Request {
        var request = self
        request.frame = .empty
        request.body = .empty
        return request
    }

    /// Sends `response` in the version of the request, and counts its error codes.
    package func respond(_ response: some KafkaResponse) {
        response.reportErrors { self.metrics.failed(self.apiKey, $0) }
        let response = self.throttle == nil ? response : self.throttled(response)
        self.respond(encodedBy: { response.encode(into: &$0, version: self.apiVersion) })
    }

    /// Sends a response whose body `encode` writes after the header. If encoding fails, the connection is closed.
    package func respond(encodedBy encode: (inout ByteWriter) -> Void) {
        var writer = ByteWriter(capacity: 512)
        writer.writeInt32(self.correlationID)
        if APITable.responseHeaderVersion(for: self.apiKey, version: self.apiVersion) >= 1 {
            writer.writeUnsignedVarint(0)
        }
        encode(&writer)
        if let failure = writer.failure {
            self.refuse("cannot encode the response to \(self.apiKey): \(failure)")
            return
        }
        self.metrics.answered(self, size: writer.totalCount)
        if let envelope = self.envelope {
            envelope.answer(writer.finish())
        } else {
            self.connection.respond(self.slot, writer)
        }
    }

    /// Sends a response that is already encoded, including the header.
    func respond(frame: ByteSlice) {
        var writer = ByteWriter(capacity: frame.count)
        writer.writeRaw(frame)
        self.metrics.answered(self, size: frame.count)
        self.connection.respond(self.slot, writer)
    }

    /// Closes the client's connection without a response and logs `reason`. Thread-safe.
    func refuse(_ reason: String) {
        if let envelope = self.envelope {
            // This is the connection of the forwarding broker, which closes the client's connection.
            envelope.refuse(.invalidRequest)
        } else {
            self.connection.close(.requested(reason))
        }
    }

    /// Completes a request that has no response in the protocol.
    package func finishWithoutResponse() {
        self.metrics.finishedWithoutAnswer(self)
        self.connection.skipResponse(self.slot)
        // The next request would wait for the response.
        if self.largeRequestLoop != nil { self.connection.releaseRequests() }
    }
}

/// The Envelope request that contains a forwarded request (KIP-590). The response is sent within its response.
final class Envelope: Sendable {
    private let outer: Request

    init(_ outer: Request) {
        self.outer = outer
    }

    func answer(_ innerFrame: ByteSlice) {
        var response = EnvelopeResponse()
        response.responseData = innerFrame
        self.outer.respond(response)
    }

    func refuse(_ error: ErrorCode) {
        var response = EnvelopeResponse()
        response.errorCode = error
        self.outer.respond(response)
    }
}
