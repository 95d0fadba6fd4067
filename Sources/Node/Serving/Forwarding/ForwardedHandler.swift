import Configuration
import Core
package import Messages
import Metadata
import Networking
import Replicas
import Wire

/// Forwards requests that only the controller can process. The broker wraps them into an Envelope (key 58) with the
/// client's principal and address, and returns the controller's response unchanged (KIP-590).
///
/// The response waits until this broker has applied the change, so that the client's next request sees it.
package struct ForwardedHandler: Sendable {
    private let queue: ForwardingQueue
    private let metadata: PublishedMetadata
    /// `socket.request.max.bytes`
    private let requestBytesMax: Int

    /// The maximum number of array elements. A single loop of the controller serves the whole cluster, and Kafka's
    /// controllers write at most 10,000 records for a request.
    private static let elementsMax = RequestDispatcher.controllerElementsMax
    /// The maximum size that the envelope adds to a request, without the caller's groups.
    private static let envelopeBytesMax = 4096

    package init(queue: ForwardingQueue, metadata: PublishedMetadata, requestBytesMax: Int) {
        self.queue = queue
        self.metadata = metadata
        self.requestBytesMax = requestBytesMax
    }

    /// The row of an API that a broker only forwards.
    package func api(_ message: (some RefusableRequest).Type) -> ServedAPI {
        ServedAPI(message.apiKey, message.validVersions) { try self.handle($0, message) }
    }

    /// - Parameter amend: changes the response of the controller.
    package func handle<Message: RefusableRequest>(
        _ request: Request, _: Message.Type, amend: (@Sendable (inout Message.Response) -> Void)? = nil
    ) throws {
        // The length of a name takes up to 3 bytes.
        let groupBytes: Int = request.caller.groups.reduce(0) { $0 + $1.utf8.count + 3 }
        // A request above the limit would make the controller close the connection, which all requests of this broker
        // share.
        guard request.frame.count + groupBytes <= self.requestBytesMax - Self.envelopeBytesMax else {
            throw RequestError(.invalidField, "\(request.apiKey) is too large to be forwarded to the controller")
        }
        guard try request.hasElements(of: Message.self, atMost: Self.elementsMax) else {
            return try request.refuse(Message.self, with: .policyViolation)
        }
        let (metadata, queue) = (self.metadata, self.queue)
        queue.send(request.frame, from: request.caller) { result in
            switch result {
            case .success(let response):
                // DescribeQuorum changes nothing, and is how an operator examines a node that lags.
                let end = request.apiKey == .describeQuorum ? 0 : response.metadataEndOffset
                metadata.whenPublished(upTo: end, on: queue.channel.loop) {
                    Self.pass(response.envelope, to: request, Message.self, amend)
                }
            case .failure(let failure):
                request.connection.close(.requested("cannot forward \(request.apiKey): \(failure)"))
            }
        }
    }

    private static func pass<Message: RefusableRequest>(
        _ response: EnvelopeResponse, to request: Request, _: Message.Type, _ amend: ((inout Message.Response) -> Void)?
    ) {
        if response.errorCode == .noError, let data = response.responseData {
            request.respond(forwarded: data, Message.Response.self, amend)
            return
        }
        do {
            // A version mismatch between this broker and the controller is not the client's fault, unless its request
            // cannot be decoded.
            if response.errorCode != .unsupportedVersion {
                return try request.refuse(Message.self, with: .unknownServerError)
            }
        } catch {
            request.connection.close(.requested("\(request.apiKey) cannot be decoded: \(error)"))
            return
        }
        request.connection.close(.requested("the controller rejected \(request.apiKey): \(response.errorCode)"))
    }
}

extension Request {
    /// Whether the body has at most `count` array elements.
    fileprivate func hasElements(of message: (some KafkaRequest).Type, atMost count: Int) throws(DecodeError) -> Bool {
        // Each takes at least a byte.
        guard self.body.count > min(count, self.elementsMax) else { return true }
        do {
            _ = try self.limited(toElements: min(count, self.elementsMax)).decode(message)
            return true
        } catch {
            guard error.code == .tooManyElements, self.elementsMax > count else { throw error }
            return false
        }
    }

    /// Sends the response of the controller to a forwarded request. The frame contains the header and the body.
    ///
    /// The controller sets the throttle time, and this broker stops reading from the connection.
    fileprivate func respond<Response: KafkaResponse>(
        forwarded frame: ByteSlice, _: Response.Type, _ amend: ((inout Response) -> Void)?
    ) {
        guard let throttled = Response.self as? any ThrottledResponse.Type else { return self.respond(frame: frame) }
        var reader = ByteReader(frame)
        do throws(DecodeError) {
            _ = try reader.readInt32()
            if APITable.responseHeaderVersion(for: self.apiKey, version: self.apiVersion) >= 1 {
                try reader.skipTaggedFields()
            }
            if let amend {
                var response = try Response(from: &reader, version: self.apiVersion)
                amend(&response)
                return self.respond(response)
            }
            guard let since = throttled.beginsWithThrottleTimeFrom else {
                return self.respond(try Response(from: &reader, version: self.apiVersion))
            }
            guard self.throttle != nil, self.apiVersion >= since else { return self.respond(frame: frame) }
            let told = Interval.milliseconds(Int64(try reader.readInt32()))
            self.leaveUnread(for: told)
            let wait = max(told, self.waitForTime() ?? .zero)
            let rest = reader.rest
            self.respond(encodedBy: { writer in
                writer.writeInt32(Int32(clamping: wait.milliseconds))
                writer.writeRaw(rest)
            })
        } catch {
            // The client detects an invalid response itself.
            self.respond(frame: frame)
        }
    }
}

extension EnvelopeRequest {
    /// Creates an envelope for a request with its header, on behalf of `caller`.
    init(_ frame: ByteSlice, from caller: Caller) {
        let sender = EnvelopeSender(caller)
        self.init()
        self.requestData = frame
        self.requestPrincipal = sender.principal
        self.clientHostAddress = sender.address
    }
}
