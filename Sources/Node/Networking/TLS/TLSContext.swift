import COpenSSL
import Glibc
import System

/// An immutable TLS context, shared by the sessions created from it.
final class TLSContext: @unchecked Sendable {
    // Unchecked: OpenSSL counts the references to a context atomically, and the context does not change after `init`.
    let raw: OpaquePointer
    let configuration: TLSConfiguration
    let isServer: Bool
    /// The contents of the files that were read, so that one store can be replaced even if the other file is gone.
    private(set) var files: Files
    /// When the first of its own certificates expires, in seconds since 1970.
    private(set) var firstExpirySeconds: Int64 = 0

    struct Files {
        var keyStore: [UInt8]?
        var trustStore: [UInt8]?
    }

    /// X25519 first, because its handshake needs a quarter less time than with P-256.
    private static let groups = "X25519:P-256:P-384:P-521"
    /// The maximum number of encrypted bytes read in one call.
    private static let readBufferBytes = 64 * 1024
    /// The maximum size of a key or certificate file.
    private static let fileBytesMax = 16 * 1024 * 1024
    /// Makes the OpenSSL of a bundle load its own legacy provider. That of the system may be for another version.
    private static let areProvidersReady: Bool = {
        guard let directory = BundledFiles.openSSLProviders else { return true }
        return OSSL_PROVIDER_set_default_search_path(nil, directory) == 1
    }()

    /// Reads the files of `configuration` that `files` lacks, which may block on the disk.
    init(_ configuration: TLSConfiguration, isServer: Bool, files: Files = Files()) throws(TLSError) {
        guard Self.areProvidersReady,
            let raw = apus_tls_context(
                isServer ? 1 : 0, Self.number(configuration.versionMin), Self.number(configuration.versionMax),
                Self.groups)
        else { throw TLSContext.failure("making a TLS context") }
        self.raw = raw
        self.isServer = isServer
        self.configuration = configuration
        self.files = files
        apus_tls_read_buffer(raw, Self.readBufferBytes)
        if isServer, configuration.identity == nil { throw TLSError(reason: "a TLS server needs a certificate") }
        if let identity = configuration.identity {
            try Self.advising(on: identity.passwords) { () throws(TLSError) in try self.use(identity) }
        }
        switch configuration.clientAuthentication {
        case _ where !isServer: apus_tls_verify_peer(raw, 2)
        case .none: apus_tls_verify_peer(raw, 0)
        case .requested: apus_tls_verify_peer(raw, 1)
        case .required: apus_tls_verify_peer(raw, 2)
        }
        if !isServer || configuration.clientAuthentication != .none {
            try Self.advising(on: configuration.trust.passwords) { () throws(TLSError) in
                try self.trust(configuration.trust)
            }
        }
        try self.setCiphers(of: configuration)
    }

    deinit {
        SSL_CTX_free(self.raw)
    }

    private static func number(_ version: TLSConfiguration.Version) -> Int32 {
        switch version {
        case .tls12: TLS1_2_VERSION
        case .tls13: TLS1_3_VERSION
        }
    }

    /// An error with the failed operation `what` and the message of OpenSSL.
    static func failure(_ what: String) -> TLSError {
        let reason = Self.reason(of: nil)
        return TLSError(reason: reason.isEmpty ? "\(what) failed" : "\(what) failed: \(reason)")
    }

    /// The message of OpenSSL for the last failed call, on `session` if given.
    static func reason(of session: OpaquePointer?) -> String {
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: 512) { text in
            guard let base = text.baseAddress else { return "" }
            apus_tls_error(session, base, text.count)
            return String(cString: base)
        }
    }
}

// MARK: Keys and certificates

extension TLSContext {
    private func use(_ identity: TLSConfiguration.Identity) throws(TLSError) {
        switch identity {
        case .pem(let chain, let key, let password):
            try self.usePEM(
                chain: Array(PEMText.lines(of: chain).utf8), key: Array(PEMText.lines(of: key).utf8),
                password: password, what: "the certificate")
        case .pemFile(let path, let password):
            let text = try Self.readFile(path, into: &self.files.keyStore)
            try self.usePEM(chain: text, key: text, password: password, what: path)
        case .pkcs12File(let path, let password, let keyPassword):
            let bytes = try Self.readStore(path, into: &self.files.keyStore)
            if JavaKeyStore.matches(bytes) {
                try self.useJavaStore(bytes, of: path, password: password, keyPassword: keyPassword)
            } else {
                try Self.checkStore(
                    apus_tls_use_pkcs12(self.raw, bytes, Int32(bytes.count), password, keyPassword),
                    "loading the key and certificate of \(path)", kind: "keystore")
            }
        }
        self.firstExpirySeconds = apus_tls_first_expiry(self.raw)
    }

    /// - Parameter kind: `keystore` or `truststore`, as in the names of the configs.
    private static func checkStore(_ result: Int32, _ what: String, kind: String) throws(TLSError) {
        let reason: String
        switch Int(result) {
        case APUS_PKCS12_LOADED: return
        case APUS_PKCS12_WRONG_PASSWORD: reason = "ssl.\(kind).password is missing or wrong"
        case APUS_PKCS12_WRONG_KEY_PASSWORD: reason = "ssl.key.password is missing or wrong"
        case APUS_PKCS12_EMPTY: reason = "the store has none"
        default: throw Self.failure(what)
        }
        throw TLSError(reason: "\(what) failed: \(reason)")
    }

    private func usePEM(chain: [UInt8], key: [UInt8], password: String?, what: String) throws(TLSError) {
        let result =
            if let password {
                apus_tls_use_pem(self.raw, chain, Int32(chain.count), key, Int32(key.count), password)
            } else {
                apus_tls_use_pem(self.raw, chain, Int32(chain.count), key, Int32(key.count), nil)
            }
        guard result == 1 else { throw Self.failure("loading the key and certificate of \(what)") }
    }

    private func trust(_ trust: TLSConfiguration.Trust) throws(TLSError) {
        let server: Int32 = self.isServer ? 1 : 0
        switch trust {
        case .system:
            guard apus_tls_use_default_trust(self.raw) == 1 else {
                throw Self.failure("loading the system's trusted certificates")
            }
            // These variables replace the system's list, and so also the bundle's.
            let isReplaced = getenv("SSL_CERT_FILE") != nil || getenv("SSL_CERT_DIR") != nil
            if !isReplaced, let path = BundledFiles.authorities, SSL_CTX_load_verify_file(self.raw, path) != 1 {
                throw Self.failure("loading the trusted certificates of \(path)")
            }
        case .pem(let text):
            let bytes = Array(PEMText.lines(of: text).utf8)
            guard apus_tls_trust_pem(self.raw, bytes, Int32(bytes.count), server) == 1 else {
                throw Self.failure("loading the trusted certificates")
            }
        case .pemFile(let path):
            let bytes = try Self.readFile(path, into: &self.files.trustStore)
            guard apus_tls_trust_pem(self.raw, bytes, Int32(bytes.count), server) == 1 else {
                throw Self.failure("loading the trusted certificates of \(path)")
            }
        case .pkcs12File(let path, let password):
            let bytes = try Self.readStore(path, into: &self.files.trustStore)
            if JavaKeyStore.matches(bytes) {
                return try self.trustJavaStore(bytes, of: path, password: password)
            }
            try Self.checkStore(
                apus_tls_trust_pkcs12(self.raw, bytes, Int32(bytes.count), password, server),
                "loading the trusted certificates of \(path)", kind: "truststore")
        }
    }

    /// A signalling value that Java lists as a cipher suite. OpenSSL sends it automatically.
    private static let renegotiationSignal = "TLS_EMPTY_RENEGOTIATION_INFO_SCSV"

    /// Sets the cipher suites. OpenSSL has separate functions for TLS 1.3 and older versions. Java's older names start
    /// with `SSL_`. A version without a suite in the list is disabled, because it would use its default suites.
    private func setCiphers(of configuration: TLSConfiguration) throws(TLSError) {
        let names = configuration.cipherSuites.map { $0.hasPrefix("SSL_") ? "TLS_\($0.dropFirst(4))" : $0 }
            .filter { $0 != Self.renegotiationSignal }
        guard !names.isEmpty else { return }
        let newer = names.filter { $0.hasPrefix("TLS_AES_") || $0.hasPrefix("TLS_CHACHA20_") }
        var older: [String] = []
        for name in names where !newer.contains(name) {
            let found = apus_tls_cipher_name(name).map { String(cString: $0) } ?? "(NONE)"
            guard found != "(NONE)" else { throw TLSError(reason: "unknown cipher suite \(name)") }
            older.append(found)
        }
        let oldest = Self.number(older.isEmpty ? .tls13 : configuration.versionMin)
        let latest = Self.number(newer.isEmpty ? .tls12 : configuration.versionMax)
        guard oldest <= latest, apus_tls_versions(self.raw, oldest, latest) == 1 else {
            throw TLSError(reason: "ssl.cipher.suites has no suite for the versions in ssl.enabled.protocols")
        }
        if !newer.isEmpty, SSL_CTX_set_ciphersuites(self.raw, newer.joined(separator: ":")) != 1 {
            throw Self.failure("setting the cipher suites \(newer.joined(separator: ", "))")
        }
        if !older.isEmpty, SSL_CTX_set_cipher_list(self.raw, older.joined(separator: ":")) != 1 {
            throw Self.failure("setting the cipher suites \(older.joined(separator: ", "))")
        }
    }

    /// Reads a PKCS12, JKS or JCEKS store. Like Java, the caller determines the type from the first bytes, regardless of
    /// the configured type.
    private static func readStore(_ path: String, into known: inout [UInt8]?) throws(TLSError) -> [UInt8] {
        let bytes = try self.readFile(path, into: &known)
        guard bytes.first != UInt8(ascii: "-") else {
            throw TLSError(reason: "\(path) contains PEM instead of PKCS12; set the type of the store to PEM")
        }
        return bytes
    }

    private static func readFile(_ path: String, into known: inout [UInt8]?) throws(TLSError) -> [UInt8] {
        do {
            let bytes = try known ?? InputFile.contents(of: path, bytesMax: Self.fileBytesMax)
            known = bytes
            return bytes
        } catch {
            throw TLSError(reason: "\(error)")
        }
    }
}

// MARK: Java's stores

extension TLSContext {
    /// Calls `load`, and names the encoding as a possible cause of its error if a password is not ASCII.
    private static func advising(on passwords: [String?], _ load: () throws(TLSError) -> Void) throws(TLSError) {
        do throws(TLSError) {
            try load()
        } catch {
            if passwords.compactMap({ $0 }).joined().allSatisfy(\.isASCII) { throw error }
            throw TLSError(reason: error.reason + ClientLogin.encodingAdvice)
        }
    }

    /// Loads the first key of each type, with its chain.
    private func useJavaStore(_ bytes: [UInt8], of path: String, password: String, keyPassword: String?)
        throws(TLSError)
    {
        var entries: [(chain: [UInt8], key: [UInt8])] = []
        let what = "loading the key and certificate of \(path)"
        do throws(JavaKeyStore.Failure) {
            for entry in try JavaKeyStore(bytes, password: password).keys where !entry.chain.isEmpty {
                let key = try JavaKeyStore.key(of: entry, password: keyPassword ?? password)
                entries.append(
                    (entry.chain.flatMap { PEMText.block("CERTIFICATE", $0) }, PEMText.block("PRIVATE KEY", key)))
            }
        } catch {
            throw Self.failure(what, error, kind: "keystore")
        }
        guard !entries.isEmpty else { throw TLSError(reason: "\(what) failed: the store has none") }
        // Backwards, because a key replaces an earlier one of its type.
        for entry in entries.reversed() {
            try self.usePEM(chain: entry.chain, key: entry.key, password: nil, what: path)
        }
    }

    /// Like Java, it also trusts the certificate of each key, but not the rest of its chain.
    private func trustJavaStore(_ bytes: [UInt8], of path: String, password: String) throws(TLSError) {
        let what = "loading the trusted certificates of \(path)"
        let store: JavaKeyStore
        do throws(JavaKeyStore.Failure) {
            store = try JavaKeyStore(bytes, password: password)
        } catch {
            throw Self.failure(what, error, kind: "truststore")
        }
        let text = (store.certificates + store.keys.compactMap(\.chain.first)).flatMap {
            PEMText.block("CERTIFICATE", $0)
        }
        guard !text.isEmpty else { throw TLSError(reason: "\(what) failed: the store has none") }
        guard apus_tls_trust_pem(self.raw, text, Int32(clamping: text.count), self.isServer ? 1 : 0) == 1 else {
            throw Self.failure(what)
        }
    }

    private static func failure(_ what: String, _ failure: JavaKeyStore.Failure, kind: String) -> TLSError {
        let reason =
            switch failure {
            case .damaged: "the store is damaged or cut off"
            case .wrongPassword: "ssl.\(kind).password is missing or wrong, or the store is damaged"
            case .wrongKeyPassword: "ssl.key.password is missing or wrong"
            case .hasSecretKey: "the store has a secret key; remove it with 'keytool -delete'"
            }
        return TLSError(reason: "\(what) failed: \(reason)")
    }
}

extension TLSConfiguration.Identity {
    fileprivate var passwords: [String?] {
        switch self {
        case .pem(_, _, let password), .pemFile(_, let password): [password]
        case .pkcs12File(_, let password, let keyPassword): [password, keyPassword]
        }
    }
}

extension TLSConfiguration.Trust {
    fileprivate var passwords: [String?] {
        guard case .pkcs12File(_, let password) = self else { return [] }
        return [password]
    }

    /// The certificates as PEM text, for other libraries; empty for those of the system. Blocks on the disk.
    package func pemText() throws(TLSError) -> String {
        guard self != .system else { return "" }
        var configuration = TLSConfiguration()
        configuration.trust = self
        let context = try TLSContext(configuration, isServer: false)
        defer { withExtendedLifetime(context) {} }
        guard let text = apus_tls_trusted_pem(context.raw) else {
            throw TLSContext.failure("exporting the trusted certificates")
        }
        defer { free(text) }
        return String(cString: text)
    }
}
