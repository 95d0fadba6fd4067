import CGSSAPI

/// The keys with which a listener accepts Kerberos clients, and the names of these clients.
package final class KerberosService: Sendable {
    let credential: KerberosCredential
    let localName: @Sendable (_ principal: String) -> String?

    /// Remembers the tickets that were used, for all listeners. Nil for the library's file in /var/tmp, which outlasts a
    /// restart. If that cannot be written, the cache is in memory, as in Java.
    private static let replayCache: Result<String?, LoginFailure> = {
        guard apus_krb5_has_replay_cache() == 0 else { return .success(nil) }
        let descriptor = apus_krb5_memory_file()
        let path = "/proc/self/fd/\(descriptor)"
        guard descriptor >= 0, access(path, W_OK) == 0 else {
            return .failure(LoginFailure("cannot create a replay cache; set KRB5RCACHEDIR to a writable directory"))
        }
        return .success("file2:\(path)")
    }()

    /// Blocks on the disk.
    ///
    /// - Parameter localName: the user name of a client's principal; nil to reject the client.
    package init(
        _ keys: KerberosKeys, localName: @escaping @Sendable (_ principal: String) -> String?
    ) throws(LoginFailure) {
        guard keys.usesKeytab else { throw LoginFailure("a Kerberos service needs useKeyTab=true") }
        self.credential = try KerberosCredential(keys, isService: true, cache: try Self.replayCache.get())
        self.localName = localName
    }
}

/// The server side of GSSAPI (RFC 4752). It offers no encryption of its own, like Kafka.
///
/// Transitions: waiting for the ticket -> waiting until the client has authenticated this service -> waiting for the
/// security layer -> ended. The second state is skipped if the client does not authenticate the service.
package struct KerberosServer: Sendable {
    private enum State {
        case waitingForTicket
        case waitingForConfirmation(KerberosContext, principal: String)
        case waitingForLayer(KerberosContext, principal: String)
        case ended
    }

    private let service: KerberosService
    private var state = State.waitingForTicket

    /// No security layer, and therefore no size of its messages.
    static let noLayer: [UInt8] = [1, 0, 0, 0]

    package init(_ service: KerberosService) {
        self.service = service
    }

    /// May block on the disk.
    mutating func receive(_ token: [UInt8]) -> ServerStep {
        let state = self.state
        self.state = .ended
        do throws(LoginFailure) {
            switch state {
            case .waitingForTicket:
                let context = KerberosContext()
                let (answer, principal) = try context.accept(token, self.service.credential)
                guard answer.isEmpty else {
                    self.state = .waitingForConfirmation(context, principal: principal)
                    return .challenge(answer)
                }
                return try self.offerLayer(context, principal)
            case .waitingForConfirmation(let context, let principal):
                guard token.isEmpty else { throw LoginFailure("unexpected GSSAPI token") }
                return try self.offerLayer(context, principal)
            case .waitingForLayer(let context, let principal):
                // The name behind the layer is the user that the client wants to be. Kafka ignores it, and some clients
                // send their principal.
                guard try context.unwrap(token).starts(with: Self.noLayer.prefix(1)) else {
                    throw LoginFailure("the client requests a GSSAPI security layer")
                }
                return .success(LoggedIn(name: try self.localName(principal)), nil)
            case .ended:
                preconditionFailure("the exchange has ended")
            }
        } catch {
            return .failure(error)
        }
    }

    private mutating func offerLayer(
        _ context: KerberosContext, _ principal: String
    ) throws(LoginFailure) -> ServerStep {
        self.state = .waitingForLayer(context, principal: principal)
        return .challenge(try context.wrap(Self.noLayer))
    }

    private func localName(_ principal: String) throws(LoginFailure) -> String {
        // A backslash escapes a separator within a component, which the rules for names do not know.
        guard !principal.contains("\\"), let name = self.service.localName(principal) else {
            throw LoginFailure("sasl.kerberos.principal.to.local.rules has no valid name for \(principal)")
        }
        return name
    }
}
