import Configuration
import Core
import Networking
import Synchronization
import System

/// The TLS context of a listener, or of the connections to a listener of that name on other nodes, and how new settings
/// replace it. The methods block on the disk.
final class TLSInUse: Sendable {
    typealias Part = TLSSettings.Part

    /// Why settings cannot be used.
    struct Problem: Error {
        let message: String
    }

    let listener: ListenerEndpoint
    let side: TLSContextSource.Side
    let source: TLSContextSource
    /// Event loops never lock it.
    let files: Mutex<StoreFiles>
    /// The settings in the file of the node.
    private let initial: TLSConfiguration

    init(_ listener: ListenerEndpoint, side: TLSContextSource.Side, configuration: BrokerConfiguration)
        throws(StartError)
    {
        let settings = TLSSettings(configuration: configuration, listener: listener)
        let tls = try settings.tls()
        let files = StoreFiles(settings.paths)
        do throws(TLSError) {
            self.source = try TLSContextSource(tls, side: side)
        } catch {
            throw StartError(.listener, "listener \(listener.name): \(error)")
        }
        self.listener = listener
        self.side = side
        self.initial = tls
        self.files = Mutex(files)
    }

    /// The parts that the configs with these names, which may have a listener prefix, belong to here.
    func parts(of names: [String]) -> Set<Part> {
        let prefix = self.listener.configPrefix
        return Set(names.compactMap { Part(config: $0.hasPrefix(prefix) ? String($0.dropFirst(prefix.count)) : $0) })
    }

    /// Uses `configuration` for new connections. A part that is invalid stays as it is, and does not hold up the others:
    /// a client that was removed from the trust store is out, even if the key store is missing.
    ///
    /// - Returns: the parts that stay as they are.
    func reload(_ configuration: BrokerConfiguration, checksIdentity: Bool) -> [(part: Part, problem: Problem)] {
        let paths = TLSSettings(configuration: configuration, listener: self.listener).paths
        self.files.withLock { $0 = StoreFiles(paths) }
        var loaded = self.source.loaded
        func take(_ parts: Set<Part>) -> Problem? {
            do throws(Problem) {
                loaded = try self.load(parts, of: configuration, over: loaded, checksIdentity: checksIdentity)
                return nil
            } catch {
                return error
            }
        }
        var failed: [(part: Part, problem: Problem)] = []
        if take(Set(Part.allCases)) != nil {
            failed = Part.allCases.compactMap { part in take([part]).map { (part: part, problem: $0) } }
        }
        self.source.loaded = loaded
        if !failed.isEmpty { self.files.withLock { $0.retryLater() } }
        return failed
    }

    /// `current` with the settings of `configuration` for `parts`. It is not used yet.
    ///
    /// - Parameter checksIdentity: whether a certificate with another subject, or without the previous alternative
    ///   names, is rejected, as in Kafka.
    func load(
        _ parts: Set<Part>, of configuration: BrokerConfiguration, over current: LoadedTLS, checksIdentity: Bool
    ) throws(Problem) -> LoadedTLS {
        var stores: Set<LoadedTLS.Store> = []
        if parts.contains(.keyStore) { stores.insert(.key) }
        if parts.contains(.trustStore) { stores.insert(.trust) }
        let loaded: LoadedTLS
        do {
            let settings = TLSSettings(configuration: configuration, listener: self.listener)
            loaded = try current.replaced(by: settings.replacing(parts, in: current.configuration), reading: stores)
        } catch {
            throw Problem(message: "\(error)")
        }
        // The authorities of the system would admit far more clients.
        if loaded.configuration.trust == .system, self.initial.trust != .system {
            throw Problem(message: "the trust store cannot be removed while the node runs")
        }
        if loaded.configuration.identity == nil, self.initial.identity != nil {
            throw Problem(message: "the key store cannot be removed while the node runs")
        }
        let now = WallClock.now()
        if let new = loaded.certificate, current.isValid(at: now), !loaded.isValid(at: now) {
            let fault = new.expiry <= now ? "or another one in its key store has expired" : "is not valid yet"
            throw Problem(
                message: "the new certificate (\(new.subject)) \(fault), and the current one is valid; "
                    + "use a valid one, or correct the clock of this node")
        }
        guard checksIdentity, let old = current.certificate, let new = loaded.certificate else { return loaded }
        guard
            old.isReplaceable(
                by: new, subjectMayChange: configuration.settings.boolean("ssl.allow.dn.changes"),
                namesMayGo: configuration.settings.boolean("ssl.allow.san.changes"))
        else {
            throw Problem(
                message: "the new certificate (\(new.subject)) has another subject than the current one "
                    + "(\(old.subject)) or lacks alternative names; see ssl.allow.dn.changes and ssl.allow.san.changes")
        }
        return loaded
    }

    /// What `reload` would use for `parts`. A trust store must be valid, even if no client is asked for a certificate.
    func check(_ parts: Set<Part>, of configuration: BrokerConfiguration) throws(Problem) -> LoadedTLS {
        let loaded = try self.load(parts, of: configuration, over: self.source.loaded, checksIdentity: true)
        guard parts.contains(.trustStore), loaded.configuration.clientAuthentication == .none else { return loaded }
        do throws(TLSError) {
            _ = try loaded.configuration.trust.pemText()
        } catch {
            throw Problem(message: error.reason)
        }
        return loaded
    }
}
