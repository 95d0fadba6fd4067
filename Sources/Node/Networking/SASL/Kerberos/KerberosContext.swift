import CGSSAPI

/// The security context of one GSSAPI authentication. Every function may block.
final class KerberosContext: @unchecked Sendable {
    // Unchecked: it belongs to one exchange, which processes one token after the other.
    private var raw: gss_ctx_id_t?
    /// The principal to which a client authenticates.
    private var service: gss_name_t?

    deinit {
        var minor: OM_uint32 = 0
        gss_delete_sec_context(&minor, &self.raw, nil)
        gss_release_name(&minor, &self.service)
    }

    /// Verifies the ticket of a client.
    ///
    /// - Returns: the token that authenticates the service to the client, which is empty if the client did not request
    ///   it, and the principal of the client.
    func accept(_ ticket: [UInt8], _ credential: KerberosCredential) throws(LoginFailure) -> ([UInt8], String) {
        var name: gss_name_t?
        defer {
            var minor: OM_uint32 = 0
            gss_release_name(&minor, &name)
        }
        let (major, answer) = try Self.call("invalid Kerberos ticket", ticket) { minor, input, output in
            gss_accept_sec_context(
                minor, &self.raw, credential.raw, input, nil, &name, nil, output, nil, nil, nil)
        }
        // With Kerberos, the first token of the client is sufficient. The library requests another one after a few
        // invalid tokens.
        guard major == KerberosStatus.complete, let name else { throw LoginFailure("invalid Kerberos token") }
        let (_, principal) = try Self.call("invalid Kerberos principal", []) { minor, _, output in
            gss_display_name(minor, name, output, nil)
        }
        return (answer, String(decoding: principal, as: UTF8.self))
    }

    /// Begins or continues the authentication to a service.
    ///
    /// - Parameter token: the last token of the service; empty at the beginning.
    /// - Returns: the token for the service, and whether both sides are authenticated.
    func initiate(
        _ token: [UInt8], to service: String, on host: String, _ credential: KerberosCredential
    ) throws(LoginFailure) -> ([UInt8], isComplete: Bool) {
        if self.service == nil {
            _ = try Self.call("invalid service name \(service)@\(host)", []) { minor, _, _ in
                apus_gss_service(service, host, &self.service, minor)
            }
        }
        let name = self.service
        let (major, answer) = try Self.call("no Kerberos ticket for \(service)@\(host)", token) {
            minor, input, output in
            apus_gss_initiate(credential.raw, &self.raw, name, input, output, minor)
        }
        return (answer, major == KerberosStatus.complete)
    }

    /// Signs a message.
    func wrap(_ message: [UInt8]) throws(LoginFailure) -> [UInt8] {
        try Self.call("cannot sign a GSSAPI message", message) { minor, input, output in
            gss_wrap(minor, self.raw, 0, 0, input, nil, output)
        }.1
    }

    /// Verifies the signature of a message of the peer, and returns the message.
    func unwrap(_ message: [UInt8]) throws(LoginFailure) -> [UInt8] {
        try Self.call("invalid GSSAPI message", message) { minor, input, output in
            gss_unwrap(minor, self.raw, input, output, nil, nil)
        }.1
    }

    /// Calls the library with a token, and copies the token that it returns.
    private static func call(
        _ operation: String, _ token: [UInt8],
        _ body: (UnsafeMutablePointer<OM_uint32>, gss_buffer_t, gss_buffer_t) -> OM_uint32
    ) throws(LoginFailure) -> (OM_uint32, [UInt8]) {
        // The library gets a copy, because it may change its input.
        var token = token
        var minor: OM_uint32 = 0
        var output = gss_buffer_desc()
        let major = token.withUnsafeMutableBytes { bytes in
            var input = gss_buffer_desc(length: bytes.count, value: bytes.baseAddress)
            return body(&minor, &input, &output)
        }
        let answer = Array(UnsafeRawBufferPointer(start: output.value, count: output.length))
        var ignored: OM_uint32 = 0
        gss_release_buffer(&ignored, &output)
        guard major == KerberosStatus.complete || major == KerberosStatus.continueNeeded else {
            throw KerberosStatus.failure(operation, major, minor)
        }
        return (major, answer)
    }
}
