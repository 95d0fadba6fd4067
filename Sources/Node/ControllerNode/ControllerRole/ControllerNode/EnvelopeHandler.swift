import Core
package import Serving

/// Envelope, key 58, version 0: a client's request that a broker forwards to the controller (KIP-590).
package struct EnvelopeHandler: Sendable {
    private let opener: EnvelopeOpener

    /// - Parameters:
    ///   - forwardable: the APIs that an envelope may contain.
    ///   - access: authorizes the client.
    package init(forwardable: [ServedAPI], access: AccessControl, metadata: PublishedMetadata) {
        self.opener = EnvelopeOpener(forwardable: forwardable, access: access, metadata: metadata)
    }

    package func handle(_ outer: Request) throws {
        guard let (request, api) = try self.opener.open(outer) else { return }
        do {
            if try RequestGate.ofControllers.admit(request) { try api.handle(request) }
        } catch {
            // The contained request was created by the client, so the connection of the forwarding broker must stay
            // open.
            request.envelope?.refuse(.unsupportedVersion)
        }
    }
}
