package import Core
package import Messages
package import Networking
package import System
package import Wire

/// A request of a client or another node: its header, its body, and where to send the response.
///
/// A handler must complete the request exactly once: with `respond`, with `finishWithoutResponse` if the protocol has
/// no response (acks=0), or by closing the connection. It may do so later and from any thread. The next request
/// of the connection begins only then, so the request must have taken effect when it is completed.
package struct Request: Sendable {
    /// The part that never changes. It is one object, because requests are copied often.
    package final class Head: Sendable {
        let connection: Connection
        let slot: ResponseSlot
        let apiKey: APIKey
        let apiVersion: Int16
        let correlationID: Int32
        let caller: Caller
        let receivedAt: Instant
        let metrics: RequestMetrics
        let envelope: Envelope?
        let times: RequestTimes?

        package init(
            connection: Connection, slot: ResponseSlot, apiKey: APIKey, apiVersion: Int16, correlationID: Int32,
            caller: Caller, receivedAt: Instant, metrics: RequestMetrics, envelope: Envelope? = nil,
            times: RequestTimes? = nil
        ) {
            self.connection = connection
            self.slot = slot
            self.apiKey = apiKey
            self.apiVersion = apiVersion
            self.correlationID = correlationID
            self.caller = caller
            self.receivedAt = receivedAt
            self.metrics = metrics
            self.envelope = envelope
            self.times = times
        }
    }

    private let head: Head
    /// The frame, and the position of the body in it; nil after `withoutBytes`.
    private var bytes: (frame: ByteSlice, bodyStart: Int)?
    /// The client quotas; nil if there are none or if they do not apply to the request.
    package var throttle: ClientThrottle?
    /// The loop for large requests, if it handles this one.
    package private(set) var largeRequestLoop: EventLoop?
    /// The maximum number of array elements in the body: `decode` throws `tooManyElements` if there are more.
    package var elementsMax = Int.max

    /// - Parameter body: the end of `frame`.
    package init(_ head: Head, frame: ByteSlice, body: ByteSlice) {
        self.head = head
        self.bytes = (frame, frame.count - body.count)
    }

    /// The connection that received the request. For a request in an envelope, this is the connection of the forwarding
    /// broker.
    package var connection: Connection { self.head.connection }
    package var slot: ResponseSlot { self.head.slot }
    package var apiKey: APIKey { self.head.apiKey }
    package var apiVersion: Int16 { self.head.apiVersion }
    package var correlationID: Int32 { self.head.correlationID }
    /// The client that sent the request. For a request in an envelope, this is the original client.
    package var caller: Caller { self.head.caller }
    /// When the last byte of the frame was received.
    package var receivedAt: Instant { self.head.receivedAt }
    package var metrics: RequestMetrics { self.head.metrics }
    /// The envelope of a forwarded request. The response is sent within the envelope's response.
    package var envelope: Envelope? { self.head.envelope }
    /// Records the processing times; nil for a request in an envelope, because the envelope's times are recorded.
    var times: RequestTimes? { self.head.times }
    /// The whole frame including the header.
    package var frame: ByteSlice { self.bytes?.frame ?? .empty }
    /// The frame without the header.
    package var body: ByteSlice { self.bytes.map { $0.frame[$0.bodyStart..<$0.frame.count] } ?? .empty }
    /// The loop that handles the request.
    package var loop: EventLoop { self.largeRequestLoop ?? self.connection.loop }

    /// Decodes the body. Additional bytes at the end are ignored, as in Kafka. For example, librdkafka appends three
    /// zero bytes to a flexible Metadata request for all topics.
    ///
    /// - Throws: `DecodeError` if the body is invalid. The connection is then closed.
    package func decode<Message: KafkaRequest>(_: Message.Type) throws(DecodeError) -> Message {
        var reader = ByteReader(untrusted: self.body, elementsMax: self.elementsMax)
        return try Message(from: &reader, version: self.apiVersion)
    }

    /// The request with another `elementsMax`.
    package func limited(toElements count: Int) -> Request {
        var request = self
        request.elementsMax = count
        return request
    }

    /// The request with the same header and another body, made of parts of the decoded one.
    package func replacingBody(by message: some KafkaRequest) -> Request {
        let bodyStart = self.frame.count - self.body.count
        var writer = ByteWriter(capacity: self.frame.count)
        writer.writeRaw(self.frame[0..<bodyStart])
        message.encode(into: &writer, version: self.apiVersion)
        var request = self
        request.bytes = (writer.finish(), bodyStart)
        return request
    }

    /// The request for the loop for large requests.
    func handled(on loop: EventLoop) -> Request {
        var request = self
        request.largeRequestLoop = loop
        return request
    }

    /// The request without its bytes, for delayed responses. This releases the receive buffer for other requests.
    package func withoutBytes() -> Request {
        var request = self
        request.bytes = nil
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
            let splices = writer.splices
            envelope.answer(writer.finish(), splices: splices)
        } else {
            self.connection.respond(self.slot, writer)
        }
    }

    /// Sends a response that is already encoded, including the header.
    func respond(frame: ByteSlice) {
        self.metrics.answered(self, size: frame.count)
        if let envelope = self.envelope { envelope.answer(frame) } else { self.connection.respond(self.slot, frame) }
    }

    /// Closes the client's connection without a response and logs `reason`. Thread-safe.
    package func refuse(_ reason: String) {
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
    }
}
