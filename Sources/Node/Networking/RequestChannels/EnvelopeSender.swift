package import Core
package import Messages
package import Wire

/// The client on whose behalf a broker sends requests to another broker, each in an Envelope (key 58, KIP-590).
package struct EnvelopeSender: Hashable, Sendable {
    /// In the format of Kafka's `DefaultKafkaPrincipalBuilder`.
    package var principal: ByteSlice
    /// 4 or 16 bytes.
    package var address: ByteSlice
    /// The listener whose security the client has passed; nil in the envelopes for controllers.
    package var listener: String?

    /// The tagged field of the listener. It is not in the schemas, which are Kafka's, and far above their tags.
    private static let listenerTag: UInt32 = 0x4150

    package init(principal: ByteSlice, address: ByteSlice, listener: String?) {
        self.principal = principal
        self.address = address
        self.listener = listener
    }

    /// Reads the body of an Envelope request. Returns its sender, and the contained request with its header.
    package static func open(_ body: ByteSlice) throws(DecodeError) -> (sender: EnvelopeSender, request: ByteSlice) {
        var reader = ByteReader(untrusted: body)
        let request = try reader.readBytes(compact: true)
        var sender = EnvelopeSender(
            principal: try reader.readNullableBytes(compact: true) ?? .empty,
            address: try reader.readBytes(compact: true), listener: nil)
        var fields = try reader.readTaggedFields()
        while let tag = try reader.nextTaggedField(&fields) {
            if tag == Self.listenerTag {
                sender.listener = try reader.readString(compact: true)
            } else {
                try reader.skipTaggedField(fields)
            }
        }
        return (sender, request)
    }

    /// Writes the body of an Envelope request that contains `request` with its header.
    func seal(_ request: ByteSlice, into writer: inout ByteWriter) {
        writer.writeBytes(request, compact: true)
        writer.writeBytes(self.principal, compact: true)
        writer.writeBytes(self.address, compact: true)
        guard let listener = self.listener else { return writer.writeUnsignedVarint(0) }
        writer.writeUnsignedVarint(1)
        let start = writer.beginTaggedField(Self.listenerTag)
        writer.writeString(listener, compact: true)
        writer.endTaggedField(from: start)
    }

    /// Whether a request of this API can be in an envelope. The others concern the connection itself.
    package static func mayContain(_ key: APIKey) -> Bool {
        key != .apiVersions && key != .saslHandshake && key != .saslAuthenticate && key != .envelope
    }
}
