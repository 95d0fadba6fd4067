package import Core
package import Metadata
import Networking
import System

/// Keeps keys, certificates, address rules and connection limits current while the node runs.
package final class SecurityWatch: NodeComponent {
    private let security: ListenerSecurity
    private let control: EventLoop
    private let pool: BlockingPool
    private let lookups: RemoteCallThreads

    package init(_ security: ListenerSecurity, platform: NodePlatform) {
        self.security = security
        self.control = platform.control
        self.pool = platform.pool
        self.lookups = platform.dataNetwork.lookups
    }

    package func start() {
        self.security.watchExpiry(on: self.control)
        self.security.watchFiles(on: self.control, pool: self.pool)
    }

    package func committed(_ publication: MetadataPublication, controller: NodeID) {
        let security = self.security
        if security.connections.isAffected(by: publication.delta) {
            security.connections.follow(publication.image, on: self.control, threads: self.lookups)
            security.addresses.follow(publication.image)
        }
        guard security.follow(publication) else { return }
        let isAccepted = self.pool.submit {
            security.reloadIfDue()
            security.reloadChangedFiles()
        }
        if !isAccepted { security.refuseReload() }
    }

    /// A broker responds to a change only after this. So a client that a new trust store lacks does not get in after the
    /// response.
    package func replicasUpdated(_ publication: MetadataPublication) { self.security.reloadIfDue() }

    /// Reloads keys and certificates. Returns immediately. Thread-safe.
    package func reload() {
        let security = self.security
        if !self.pool.submit({ security.reload() }) { security.refuseReload() }
    }
}
