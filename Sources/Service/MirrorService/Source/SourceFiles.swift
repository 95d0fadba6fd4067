import Administration
import Client
import Configuration
import Core
import Metadata
import Mirroring
import Networking
import Serving
import System
import Wire

/// The client file of a link, as it was read last.
struct SourceFile: Sendable {
    /// With the values of their variables, and the bytes of the TLS stores.
    let values: [String: String]
    let configuration: ClientConfiguration
}

/// Reads the client files in `apus.mirror.credentials.dir`. Thread-safe.
struct SourceFiles: Sendable {
    let directory: String
    let fileSystem: FileSystemPort
    let pool: BlockingPool

    /// Reads a file on a thread that may block, and calls `completion` there. The result is `known` if it has not changed.
    func read(
        _ name: String, known: SourceFile?, completion: @escaping @Sendable (Result<SourceFile, MirrorProblem>) -> Void
    ) {
        let isAccepted = self.pool.submit {
            completion(
                Result { try self.read(name, known: known) }.mapError { MirrorProblem("\($0)", isRefusal: true) })
        }
        if !isAccepted { completion(.failure(MirrorProblem("the broker is too busy to read \(name)"))) }
    }

    func read(_ name: String, known: SourceFile? = nil) async throws(MirrorProblem) -> SourceFile {
        try await awaitCompletion(ifDropped: Result<SourceFile, MirrorProblem>.failure(.stopping)) {
            self.read(name, known: known, completion: $0)
        }.get()
    }

    private func read(_ name: String, known: SourceFile?) throws -> SourceFile {
        guard MirrorLink.isName(name) else { throw MirrorProblem("'\(name)' is not the name of a file") }
        let providers = ConfigProviders(file: self.bytes)
        let resolved = try providers.resolve(
            try PropertyFile.parse(try self.bytes(of: "\(self.directory)/\(name)"), file: name))
        try resolved.requireSeparateSecrets()
        var values = resolved.values
        for key in ["ssl.keystore.location", "ssl.truststore.location"] {
            // The client reports a store that it needs and cannot read.
            guard case .success(let store)? = values[key].map({ path in Result { try self.bytes(of: path.trimmed) } })
            else { continue }
            values[key] = String(decoding: Base64.encode(store), as: UTF8.self)
        }
        if let known, known.values == values { return known }
        let properties = ClientProperties(resolved, file: name)
        guard let servers = properties["bootstrap.servers"] else {
            throw MirrorProblem("\(name) has no bootstrap.servers")
        }
        var configuration: ClientConfiguration
        do {
            configuration = ClientConfiguration(bootstrapServers: try BootstrapServer.list(servers))
        } catch {
            // The error may quote the value, and callers of the API may not read the file.
            let label = properties.label(of: "bootstrap.servers")
            throw MirrorProblem("\(label) is invalid; expected host:port entries separated by commas")
        }
        configuration.clientID = properties["client.id"] ?? "apus-mirror"
        configuration.login = try properties.login()
        configuration.tls = try properties.tls().map { try TLSContextSource($0, side: .client) }
        configuration.file = name
        // Makes requests fail at once, with the cause, if the listener needs TLS or a login.
        configuration.notice = { _ in }
        configuration.refreshBackoff = .milliseconds(500)
        configuration.reconnectBackoff = ReconnectBackoff(initial: .milliseconds(50), maximum: .seconds(1))
        return SourceFile(values: values, configuration: configuration)
    }

    private func bytes(of path: String) throws(ConfigurationError) -> [UInt8] {
        let bytes: ByteSlice?
        do {
            bytes = try self.fileSystem.contents(of: path, maxBytes: PropertyFile.bytesMax)
        } catch {
            throw ConfigurationError(.unreadableFile, "\(error)")
        }
        guard let bytes else { throw ConfigurationError(.unreadableFile, "\(path) does not exist") }
        return bytes.array
    }
}

extension MirrorProblem {
    static let stopping = MirrorProblem("the broker stops")

    /// An error in talking to the source.
    init(source error: ClientError) {
        if case .refused(let code) = error.code {
            self.init("the source refuses \(error)", isRefusal: code.isDenial)
        } else {
            self.init("the source: \(error)", isRefusal: error.code == .unauthenticated)
        }
    }
}
