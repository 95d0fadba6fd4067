import ApusCore
import Authorization
import KafkaPrimitives
import KafkaProtocol
import KafkaStoredMessages
import Networking
package import Serving

/// Envelope, key 58, version 0: a client's request that a broker forwards to the controller (KIP-590).
///
/// The contained request is processed by the same handlers as a direct one, on behalf of the client. Its response,
/// including the header, is returned in the envelope's response.
package struct EnvelopeHandler: Sendable {
    private let table: ServedAPITable
    private let access: AccessControl
    private let metadata: PublishedMetadata

    /// - Parameters:
    ///   - forwardable: the APIs that an envelope may contain.
    ///   - access: authorizes the client.
    package init(forwardable: [ServedAPI], access: AccessControl, metadata: PublishedMetadata) {
        self.table = ServedAPITable(forwardable)
        self.access = access
        self.metadata = metadata
    }

    package func handle(_ request: Request) throws {
        let message = try request.decode(EnvelopeRequest.self)
        let envelope = Envelope(request, metadata: self.metadata)
        guard let address = HostAddress(bytes: message.clientHostAddress.array) else {
            envelope.refuse(.invalidRequest)
            return
        }
        do throws(DecodeError) {
            let principal = try Self.principal(message.requestPrincipal)
            let identity = CallerIdentity(
                principal: Principal(type: principal.type, name: principal.name), address: address,
                listener: request.connection.listenerName, isTokenAuthenticated: principal.tokenAuthenticated,
                access: self.access)
            self.serve(message, from: identity, in: request, envelope)
        } catch {
            envelope.refuse(.principalDeserializationFailure)
        }
    }

    /// Decodes the principal in the format of Kafka's `DefaultKafkaPrincipalBuilder`: a version followed by the fields
    /// of that version.
    private static func principal(_ bytes: ByteSlice?) throws(DecodeError) -> DefaultPrincipalData {
        var reader = ByteReader(untrusted: bytes ?? .empty)
        let version = try reader.readInt16()
        return try DefaultPrincipalData(from: &reader, version: version)
    }

    private func serve(
        _ message: EnvelopeRequest, from identity: CallerIdentity, in request: Request, _ envelope: Envelope
    ) {
        do throws(DecodeError) {
            var reader = ByteReader(untrusted: message.requestData)
            let key = try reader.readInt16()
            let version = try reader.readInt16()
            guard let api = self.table[key] else {
                envelope.refuse(.invalidRequest)
                return
            }
            guard api.versions.contains(version) else {
                envelope.refuse(.unsupportedVersion)
                return
            }
            let correlationID = try reader.readInt32()
            let clientID = try reader.readNullableString(compact: false)
            if APITable.requestHeaderVersion(for: api.key, version: version) >= 2 { try reader.skipTaggedFields() }
            let head = Request.Head(
                connection: request.connection, slot: request.slot, apiKey: api.key, apiVersion: version,
                correlationID: correlationID, caller: Caller(identity: identity, clientID: clientID),
                receivedAt: request.receivedAt, metrics: request.metrics, envelope: envelope)
            let inner = Request(head, frame: message.requestData, body: reader.rest)
            self.serve(inner.limited(toElements: request.elementsMax), api, envelope)
        } catch {
            envelope.refuse(.unsupportedVersion)
        }
    }

    private func serve(_ request: Request, _ api: ServedAPI, _ envelope: Envelope) {
        do {
            if try RequestGate.ofControllers.admit(request) { try api.handle(request) }
        } catch {
            // The contained request was created by the client, so the connection of the forwarding broker must stay
            // open.
            envelope.refuse(.unsupportedVersion)
        }
    }
}
