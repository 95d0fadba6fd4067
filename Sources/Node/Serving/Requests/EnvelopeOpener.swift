import Core
import Messages
package import Metadata
package import Networking
package import Wire

/// Takes the request of a client out of an Envelope (key 58, version 0), in which a broker has passed it on (KIP-590).
///
/// The contained request is processed by the same handlers as a direct one, on behalf of the client. Its response,
/// including the header, is returned in the envelope's response.
package struct EnvelopeOpener: Sendable {
    private enum Recipient {
        case controller(PublishedMetadata)
        case broker(AddressGuard)
    }

    private let table: ServedAPITable
    private let access: AccessControl
    private let recipient: Recipient

    /// For a controller, which gets the requests that brokers cannot process.
    package init(forwardable: [ServedAPI], access: AccessControl, metadata: PublishedMetadata) {
        self.table = ServedAPITable(forwardable)
        self.access = access
        self.recipient = .controller(metadata)
    }

    /// For a broker, which gets the requests of the management API's users.
    package init(apis: [ServedAPI], access: AccessControl, addresses: AddressGuard) {
        self.table = ServedAPITable(apis.filter { EnvelopeSender.mayContain($0.key) })
        self.access = access
        self.recipient = .broker(addresses)
    }

    /// The contained request and its API; nil if it is refused, and the envelope was answered.
    ///
    /// - Throws: if the envelope itself cannot be decoded.
    package func open(_ outer: Request) throws(DecodeError) -> (request: Request, api: ServedAPI)? {
        let (sender, frame) = try EnvelopeSender.open(outer.body)
        let envelope =
            switch self.recipient {
            case .controller(let metadata): Envelope(outer.withoutBytes(), metadata: metadata)
            case .broker: Envelope(outer.withoutBytes(), metadata: nil)
            }
        do throws(Refusal) {
            return try self.request(frame, from: try self.identity(of: sender, outer), in: outer, envelope)
        } catch {
            envelope.refuse(error.code)
            return nil
        }
    }

    private struct Refusal: Error {
        let code: ErrorCode
    }

    private func identity(of sender: EnvelopeSender, _ outer: Request) throws(Refusal) -> CallerIdentity {
        guard let address = HostAddress(bytes: sender.address.array) else { throw Refusal(code: .invalidRequest) }
        let principal: DefaultPrincipalData
        var groups: [String] = []
        do {
            var reader = ByteReader(untrusted: sender.principal)
            let version = try reader.readInt16()
            let hasGroups = version == EnvelopeSender.membershipVersion
            principal = try DefaultPrincipalData(from: &reader, version: hasGroups ? 0 : version)
            if hasGroups {
                let count = try reader.readInt16()
                for _ in 0..<max(0, count) { groups.append(try reader.readString(compact: true)) }
            }
        } catch {
            throw Refusal(code: .principalDeserializationFailure)
        }
        var (listener, usesToken) = (outer.connection.listenerName, principal.tokenAuthenticated)
        if case .broker(let addresses) = self.recipient {
            listener = sender.listener ?? listener
            // An envelope must not turn a delegation token into a login that can create further tokens.
            usesToken = usesToken || outer.caller.isTokenAuthenticated
            guard addresses.admits(address, user: principal.name, on: listener) else {
                throw Refusal(code: .clusterAuthorizationFailed)
            }
        }
        return CallerIdentity(
            principal: Principal(type: principal.type, name: principal.name), groups: groups, address: address,
            listener: listener, isTokenAuthenticated: usesToken, access: self.access)
    }

    private func request(
        _ frame: ByteSlice, from identity: CallerIdentity, in outer: Request, _ envelope: Envelope
    ) throws(Refusal) -> (request: Request, api: ServedAPI) {
        do {
            var reader = ByteReader(untrusted: frame)
            let (key, version) = (try reader.readInt16(), try reader.readInt16())
            guard let api = self.table[key] else { throw Refusal(code: .invalidRequest) }
            guard api.versions.contains(version) else { throw Refusal(code: .unsupportedVersion) }
            // These versions are for the verification of transactions among brokers.
            if api.key == .addPartitionsToTxn, version >= 4 { throw Refusal(code: .invalidRequest) }
            let correlationID = try reader.readInt32()
            let clientID = try reader.readNullableString(compact: false)
            if APITable.requestHeaderVersion(for: api.key, version: version) >= 2 { try reader.skipTaggedFields() }
            let head = Request.Head(
                connection: outer.connection, slot: outer.slot, apiKey: api.key, apiVersion: version,
                correlationID: correlationID, caller: Caller(identity: identity, clientID: clientID),
                receivedAt: outer.receivedAt, metrics: outer.metrics, envelope: envelope)
            return (Request(head, frame: frame, body: reader.rest).limited(toElements: outer.elementsMax), api)
        } catch {
            throw error as? Refusal ?? Refusal(code: .unsupportedVersion)
        }
    }
}

extension EnvelopeSender {
    /// The version of a principal with groups or roles: Kafka's version 0, a 16-bit count, and the groups. It is not a tagged
    /// field, because a node that would ignore their denials must reject the request.
    fileprivate static let membershipVersion: Int16 = 0x4150

    /// The sender of the envelopes with the requests of `caller`.
    package init(_ caller: Caller) {
        var principal = DefaultPrincipalData()
        principal.type = caller.principal.type
        principal.name = caller.principal.name
        principal.tokenAuthenticated = caller.isTokenAuthenticated
        var writer = ByteWriter(capacity: 32)
        let hasMemberships = caller.hasMemberships
        writer.writeInt16(hasMemberships ? Self.membershipVersion : 0)
        principal.encode(into: &writer, version: 0)
        if hasMemberships {
            writer.writeInt16(Int16(caller.groups.count))
            for group in caller.groups { writer.writeString(group, compact: true) }
        }
        self.init(principal: writer.finish(), address: ByteSlice(caller.address.bytes), listener: caller.listener)
    }
}

/// Identifies a caller in caches: principal, groups, address, listener, and whether it has used a delegation token.
package typealias CallerKey = EnvelopeSender

extension Caller {
    package var key: CallerKey { EnvelopeSender(self) }

    /// Whether the caller is allowed an operation that is not a Kafka request. It is logged like a request in an envelope.
    package func allows(
        _ operation: AccessOperation, on type: ResourceType, _ name: String, audit: AccessControl.Audit = .request
    ) -> Bool {
        let question = AccessControl.Question(api: .envelope, operation: operation, type: type, name: name)
        let access = self.identity.access
        return access.canDecide(about: self.identity) && access.allows(question, to: self.identity, audit: audit)
    }
}
