import CCurl
import Configuration
import FileSystem
import KafkaPrimitives
import Networking

/// An allowed URL of an identity provider, from which a node reads key sets or tokens.
struct IssuerEndpoint: Sendable {
    /// The body of a POST request, and the credentials for it.
    struct Form: Sendable {
        let text: String
        let user: String
        let password: String
    }

    let url: String
    /// The trusted certificates for HTTPS as PEM text; empty for those of the system.
    private let authorities: String

    private static let allowedProperty = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
    private static let bytesMax = 1 << 20
    private static let timeoutMilliseconds = 10_000
    private static let beginning = apus_http_begin()

    /// - Parameters:
    ///   - key: the config that contains the URL.
    ///   - options: those of the JAAS entry, which may have `ssl.truststore.*` settings.
    /// - Throws: if `javaOptions` do not allow the URL (CVE-2025-27817).
    init(
        _ url: String, key: String, of listener: ListenerEndpoint, options: [String: String], javaOptions: String
    ) throws(StartError) {
        let allowed = JavaOption.value(of: Self.allowedProperty, in: javaOptions) ?? ""
        guard allowed.split(separator: ",").contains(Substring(url)) else {
            throw StartError(
                .listener,
                "listener \(listener.name): \(key)=\(url): the URL is not allowed; add it to "
                    + "-D\(Self.allowedProperty)= in KAFKA_OPTS")
        }
        let tls = try TLSSettings(options: options, listener: listener).tls()
        guard tls.identity == nil else {
            throw StartError(.listener, "listener \(listener.name): a key store for \(url) is not supported")
        }
        self.url = url
        do {
            self.authorities = try tls.trust.pemText()
        } catch {
            throw StartError(.listener, "listener \(listener.name): the trust store for \(url): \(error)")
        }
    }

    var isFile: Bool { self.url.hasPrefix("file:") }

    /// Reads the document. Blocks on the disk or the network.
    func read(posting form: Form? = nil) throws(StartError) -> [UInt8] {
        if self.isFile { return try Self.read(file: "/\(self.url.dropFirst("file:".count).drop { $0 == "/" })") }
        guard Self.beginning == 0 else { throw StartError(.system, "cannot initialize the HTTP library") }
        let form = form ?? Form(text: "", user: "", password: "")
        var failure: String?
        let bytes = [UInt8](unsafeUninitializedCapacity: Self.bytesMax) { room, count in
            var document = apus_http_document(bytes: room.baseAddress, capacity: room.count, count: 0)
            failure = apus_http_fetch(
                self.url, self.authorities, form.text, form.user, form.password, Self.timeoutMilliseconds, &document
            )
            .map { String(cString: $0) }
            count = document.count
        }
        if let failure { throw StartError(.listener, "\(self.url) cannot be read: \(failure)") }
        return bytes
    }

    private static func read(file path: String) throws(StartError) -> [UInt8] {
        do {
            guard let contents = try PosixFileSystem().contents(of: path, maxBytes: self.bytesMax) else {
                throw StartError(.listener, "\(path) is missing")
            }
            return contents.array
        } catch let error as StartError {
            throw error
        } catch {
            throw StartError(.listener, "\(path) cannot be read: \(error)")
        }
    }
}
