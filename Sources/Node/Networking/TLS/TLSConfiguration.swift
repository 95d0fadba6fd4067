/// The TLS configuration: Kafka's `ssl.*` settings.
package struct TLSConfiguration: Sendable {
    /// The key store: a private key and its certificate chain.
    package enum Identity: Hashable, Sendable {
        /// PEM text: `ssl.keystore.certificate.chain` and `ssl.keystore.key`.
        case pem(chain: String, key: String, password: String?)
        /// A PEM file with both: `ssl.keystore.location` with type PEM.
        case pemFile(path: String, password: String?)
        /// `ssl.keystore.location` with type PKCS12, JKS or JCEKS; the content of the file decides. The
        /// store may have a key of each type, such as RSA and EC.
        case pkcs12File(path: String, password: String, keyPassword: String? = nil)
    }

    /// The trust store: the trusted certificates.
    package enum Trust: Hashable, Sendable {
        /// The trusted certificates of the system.
        case system
        /// PEM text: `ssl.truststore.certificates`.
        case pem(String)
        case pemFile(path: String)
        case pkcs12File(path: String, password: String)
    }

    /// `ssl.client.auth`.
    package enum ClientAuthentication: String, Hashable, Sendable, CaseIterable {
        case none
        case requested
        case required
    }

    /// The secure values of `ssl.enabled.protocols`.
    package enum Version: String, Hashable, Sendable, CaseIterable {
        case tls12 = "TLSv1.2"
        case tls13 = "TLSv1.3"
    }

    /// Required for servers.
    package var identity: Identity?
    package var trust = Trust.system
    package var clientAuthentication = ClientAuthentication.none
    package var versionMin = Version.tls12
    package var versionMax = Version.tls13
    /// The standard names of `ssl.cipher.suites`; empty for the defaults of OpenSSL.
    package var cipherSuites: [String] = []
    /// Whether a client verifies that the server's certificate matches its host name:
    /// `ssl.endpoint.identification.algorithm=https`.
    package var checksHost = true

    package init() {}
}

/// An invalid TLS configuration.
package struct TLSError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The failed operation, such as reading a file, and the message of OpenSSL or the system.
    package var reason: String

    package var description: String { self.reason }
}
