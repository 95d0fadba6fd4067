import ApusCore
import CCurl
import Configuration
import EventLoop
import Glibc
import KafkaPrimitives
import Networking
import Serving
import Telemetry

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
    /// They select the proxy.
    private let javaOptions: String

    private static let allowedProperty = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
    private static let bytesMax = 1 << 20
    /// For a request with all its redirects.
    private static let timeout = Interval.seconds(10)
    /// The limit of Java.
    private static let redirectsMax = 20
    private static let beginning = apus_http_begin()

    /// - Parameters:
    ///   - key: the config that contains the URL.
    ///   - options: those of the JAAS entry, which may have `ssl.truststore.*` settings.
    /// - Throws: if `javaOptions` do not allow the URL (CVE-2025-27817).
    init(
        _ url: String, key: String, of owner: ConfigOwner, options: [String: String], javaOptions: String,
        log: Logger
    ) throws(StartError) {
        let allowed = JavaOption.value(of: Self.allowedProperty, in: javaOptions) ?? ""
        guard allowed.split(separator: ",").contains(Substring(url)) else {
            throw owner.error(
                "\(key)=\(url): the URL is not allowed; add it to "
                    + "-D\(Self.allowedProperty)= in KAFKA_OPTS")
        }
        let tls = try TLSSettings(options: options, of: owner).tls()
        guard tls.identity == nil else {
            throw owner.error("a key store for \(url) is not supported")
        }
        self.url = url
        self.javaOptions = javaOptions
        do {
            self.authorities =
                try tls.trust == .system ? Self.authorities(of: javaOptions, log: log) : tls.trust.pemText()
        } catch {
            throw owner.error("the trust store for \(url): \(error)")
        }
    }

    /// The certificates of Java's default trust store, if an option names one.
    private static func authorities(of javaOptions: String, log: Logger) -> String {
        let property = "javax.net.ssl.trustStore"
        guard let path = JavaOption.value(of: property, in: javaOptions) else { return "" }
        let password = JavaOption.value(of: "\(property)Password", in: javaOptions) ?? ""
        do {
            return try TLSConfiguration.Trust.pkcs12File(path: path, password: password).pemText()
        } catch {
            // The option may be meant for other programs.
            log.warn(
                "cannot use the trust store of Java's options; the system's authorities are trusted",
                ["error": LogValue(error.reason)])
            return ""
        }
    }

    var isFile: Bool { self.url.hasPrefix("file:") }

    /// Reads the document. Blocks on the disk or the network.
    func read(posting form: Form? = nil) throws(StartError) -> [UInt8] {
        if self.isFile { return try Self.read(file: "/\(self.url.dropFirst("file:".count).drop { $0 == "/" })") }
        guard Self.beginning == 0 else { throw StartError(.system, "cannot initialize the HTTP library") }
        do throws(StartError) {
            return try self.follow(form)
        } catch {
            throw StartError(.listener, "\(self.url) cannot be read: \(error.message)")
        }
    }

    /// Follows redirects. The credentials go only to the server of `url`, and HTTPS never continues as HTTP.
    private func follow(_ form: Form?) throws(StartError) -> [UInt8] {
        let deadline = MonotonicClock.now() + Self.timeout
        let home = try Origin(self.url)
        var (url, origin, form) = (self.url, home, form)
        for _ in 0...Self.redirectsMax {
            let response = try self.request(url, at: origin, form, sendsCredentials: origin == home, until: deadline)
            if (200..<300).contains(response.status) { return response.body }
            guard let location = response.location else {
                throw StartError(.listener, "the response has the status \(response.status)")
            }
            let next = try Origin(location)
            guard next.scheme == "https" || next.scheme == origin.scheme else {
                throw StartError(.listener, "it redirects from \(origin.scheme) to \(next.scheme)")
            }
            // The other redirects continue with GET (RFC 9110, section 15.4).
            if response.status != 307, response.status != 308 { form = nil }
            (url, origin) = (location, next)
        }
        throw StartError(.listener, "it redirects more than \(Self.redirectsMax) times")
    }

    private func request(
        _ url: String, at origin: Origin, _ form: Form?, sendsCredentials: Bool, until deadline: Instant
    ) throws(StartError) -> (status: Int, location: String?, body: [UInt8]) {
        let proxy: String? =
            switch ProxyChoice(scheme: origin.scheme, host: origin.host, javaOptions: self.javaOptions) {
            case .unspecified: nil
            case .direct: ""
            case .proxy(let proxy): proxy
            }
        let (user, password) = sendsCredentials ? (form?.user, form?.password) : (nil, nil)
        let milliseconds = max(1, Int((deadline - MonotonicClock.now()).milliseconds))
        var failure: String?
        var document = apus_http_document()
        let body = [UInt8](unsafeUninitializedCapacity: Self.bytesMax) { room, count in
            (document.bytes, document.capacity) = (room.baseAddress, room.count)
            failure = apus_http_fetch(
                url, self.authorities, proxy, form?.text ?? "", user, password, milliseconds, &document
            )
            .map { String(cString: $0) }
            count = document.count
        }
        defer { free(document.location) }
        if let failure {
            throw StartError(.listener, failure + (proxy.flatMap { $0.isEmpty ? nil : " (proxy \($0))" } ?? ""))
        }
        return (document.status, document.location.map { String(cString: $0) }, body)
    }

    private static func read(file path: String) throws(StartError) -> [UInt8] {
        do {
            return try InputFile.contents(of: path, bytesMax: self.bytesMax)
        } catch {
            throw StartError(.listener, error.number == ENOENT ? "\(path) is missing" : "\(error)")
        }
    }
}

/// The server of a URL.
private struct Origin: Equatable {
    let scheme: String
    let host: String
    let port: String

    init(_ url: String) throws(StartError) {
        let text = apus_http_origin(url)
        defer { free(text) }
        let parts = text.map { String(cString: $0).lowercased().split(separator: " ").map(String.init) } ?? []
        guard parts.count == 3 else { throw StartError(.listener, "\(url) is not a valid URL") }
        (self.scheme, self.host, self.port) = (parts[0], parts[1], parts[2])
    }
}
