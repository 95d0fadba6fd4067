package import Configuration
import Core
import Glibc
package import System
import Wire

/// An allowed URL of an identity provider, from which a node reads key sets or tokens.
package struct IssuerEndpoint: Sendable {
    /// The body of a POST request, and the credentials for it.
    package struct Form: Sendable {
        let text: String
        let user: String
        let password: String

        /// The header of basic authentication (RFC 7617).
        var authorization: String { Base64.basicAuthorization("\(self.user):\(self.password)") }
    }

    /// The URL for messages, without the parts that may be secret.
    package let name: String
    private let url: String
    private let authorities: WebRequest.Authorities
    /// They select the proxy.
    private let javaOptions: String

    private static let allowedProperty = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
    private static let bytesMax = 1 << 20
    /// For a request with all its redirects.
    private static let timeout = Interval.seconds(10)
    /// The limit of Java.
    private static let redirectsMax = 20

    /// - Parameters:
    ///   - key: the config that contains the URL.
    ///   - options: those of the JAAS entry, which may have `ssl.truststore.*` settings.
    /// - Throws: if `javaOptions` do not allow the URL (CVE-2025-27817).
    package init(
        _ url: String, key: String, of owner: ConfigOwner, options: [String: String], javaOptions: String,
        log: Logger
    ) throws(StartError) {
        let name = Self.withoutSecrets(url)
        let allowed = JavaOption.value(of: Self.allowedProperty, in: javaOptions) ?? ""
        guard allowed.split(separator: ",").contains(Substring(url)) else {
            throw owner.error(
                "\(key)=\(name): the URL is not allowed; add it to "
                    + "-D\(Self.allowedProperty)= in KAFKA_OPTS")
        }
        let tls = try TLSSettings(options: options, of: owner).tls()
        guard tls.identity == nil else {
            throw owner.error("a key store for \(name) is not supported")
        }
        self.name = name
        self.url = url
        self.javaOptions = javaOptions
        do {
            self.authorities =
                try tls.trust == .system ? Self.authorities(of: javaOptions, log: log) : .text(tls.trust.pemText())
        } catch {
            throw owner.error("the trust store for \(name): \(error)")
        }
    }

    /// Hides the login and the query, also of a URL that is malformed.
    private static func withoutSecrets(_ url: String) -> String {
        let start = url.firstRange(of: "://")?.upperBound ?? url.startIndex
        let end = url[start...].firstIndex(of: "?") ?? url.endIndex
        var shown = String(url[..<end])
        if let at = url[start...].lastIndex(of: "@") { shown = "\(url[..<start])[hidden]\(url[min(at, end)..<end])" }
        return end == url.endIndex ? shown : "\(shown)?[hidden]"
    }

    /// The certificates of Java's default trust store, if an option names one.
    private static func authorities(of javaOptions: String, log: Logger) -> WebRequest.Authorities {
        let property = "javax.net.ssl.trustStore"
        guard let path = JavaOption.value(of: property, in: javaOptions) else { return .system }
        let password = JavaOption.value(of: "\(property)Password", in: javaOptions) ?? ""
        do {
            return .text(try TLSConfiguration.Trust.pkcs12File(path: path, password: password).pemText())
        } catch {
            // The option may be meant for other programs.
            log.warn(
                "cannot use the trust store of Java's options; the system's authorities are trusted",
                ["error": LogValue(error.reason)])
            return .system
        }
    }

    package var isFile: Bool { self.url.hasPrefix("file:") }

    /// Reads the document. Blocks on the disk or the network.
    package func read(posting form: Form? = nil) throws(StartError) -> [UInt8] {
        if self.isFile { return try Self.read(file: "/\(self.url.dropFirst("file:".count).drop { $0 == "/" })") }
        do throws(StartError) {
            return try self.follow(form)
        } catch {
            throw StartError(.listener, "\(self.name) cannot be read: \(error.message)")
        }
    }

    /// Follows redirects. The credentials go only to the server of `url`, and HTTPS never continues as HTTP.
    private func follow(_ form: Form?) throws(StartError) -> [UInt8] {
        let deadline = MonotonicClock.now() + Self.timeout
        // As in curl, a URL without a scheme is one of HTTP.
        var url = self.url.contains("://") ? self.url : "http://\(self.url)"
        let authorization = form?.authorization
        var form = form
        let home = try Self.address(of: url)
        var address = home
        for _ in 0...Self.redirectsMax {
            var request = self.request(url, posting: form, timeout: deadline - MonotonicClock.now())
            if address.origin == home.origin { request.headers["authorization"] = authorization }
            let response = try self.send(request, to: address)
            if (200..<300).contains(response.status) { return response.body.array }
            guard (300..<400).contains(response.status), let location = response.headers["location"], !location.isEmpty
            else { throw StartError(.listener, "the response has the status \(response.status)") }
            url = WebAddress.url(ofLocation: location, from: url) ?? location
            let next = try Self.address(of: url)
            guard next.isSecure || !address.isSecure else {
                throw StartError(.listener, "it redirects from https to http")
            }
            address = next
            // The other redirects continue with GET (RFC 9110, section 15.4).
            if response.status != 307, response.status != 308 { form = nil }
        }
        throw StartError(.listener, "it redirects more than \(Self.redirectsMax) times")
    }

    private func request(_ url: String, posting form: Form?, timeout: Interval) -> WebRequest {
        var request = WebRequest(url: url)
        request.timeout = timeout
        request.responseBytesMax = Self.bytesMax
        request.authorities = self.authorities
        guard let form else { return request }
        request.method = "POST"
        request.headers = ["accept": "application/json", "content-type": "application/x-www-form-urlencoded"]
        request.body = [ByteSlice(Array(form.text.utf8))]
        return request
    }

    /// Java's options take precedence over the proxy of the environment.
    private func send(_ request: WebRequest, to address: WebAddress) throws(StartError) -> WebResponse {
        var request = request
        switch ProxyChoice(scheme: address.scheme, host: address.host, javaOptions: self.javaOptions) {
        case .unspecified: request.proxy = WebProxy(for: address)
        case .direct: request.proxy = .direct
        case .proxy(let url): request.proxy = WebProxy(url: url)
        }
        do {
            return try request.sendAndWait()
        } catch {
            throw StartError(.listener, error.reason)
        }
    }

    private static func address(of url: String) throws(StartError) -> WebAddress {
        guard let address = WebAddress(url) else {
            throw StartError(.listener, "\(Self.withoutSecrets(url)) is not a valid URL")
        }
        return address
    }

    private static func read(file path: String) throws(StartError) -> [UInt8] {
        do {
            return try InputFile.contents(of: path, bytesMax: self.bytesMax)
        } catch {
            throw StartError(.listener, error.number == ENOENT ? "\(path) is missing" : "\(error)")
        }
    }
}
