package import Networking

/// How this broker connects to other brokers.
package struct PeerAccess: Sendable {
    package let network: Network
    /// `inter.broker.listener.name`
    package let listener: String
    /// The TLS configuration, if the listener uses TLS.
    package let tls: TLSContextSource?
    /// The credentials, if the listener uses SASL.
    package let login: ClientLogin?

    package init(network: Network, listener: String, tls: TLSContextSource?, login: ClientLogin?) {
        self.network = network
        self.listener = listener
        self.tls = tls
        self.login = login
    }
}
