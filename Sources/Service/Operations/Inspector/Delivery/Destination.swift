package import Configuration
package import Core
package import Inspection
import Metadata
import Networking
import System

/// A receiver with its URL and its secret. Neither may appear in a log, an error or a response.
package struct Destination: Hashable, Sendable {
    package let configuration: ReceiverConfiguration

    /// Each has a queue, and a thread while it is sent to.
    package static let countMax = 100
    private static let secretPrefix = "whsec_"

    package init(_ configuration: ReceiverConfiguration) { self.configuration = configuration }

    static func all(in image: MetadataImage) -> [Destination] {
        // A slash separates the name from the id in the key of a notification.
        ReceiverConfiguration.all(in: image.configuration(of: .defaultBroker)).filter { !$0.name.contains("/") }
            .prefix(Self.countMax).map(Destination.init)
    }

    package var receiver: Receiver {
        Receiver(
            name: self.configuration.name, format: Receiver.Format(rawValue: self.configuration.format) ?? .webhook,
            isDefault: self.configuration.isDefault)
    }

    /// Scheme, host and port, as libcurl will read them; nil if the URL is not one of HTTP.
    package var origin: String? { Self.origin(of: self.configuration.url) }

    private static func origin(of url: String) -> String? {
        // A proxy may read a backslash differently, and a fragment would swallow what `request` appends.
        guard url.isVisibleASCII, !url.contains("\\"), !url.contains("#"), let address = WebAddress(url) else {
            return nil
        }
        return "\(address.scheme)://\(address.host):\(address.port)"
    }

    /// Refuses a receiver to which nothing can be sent.
    ///
    /// - Parameter allowed: `apus.alert.allowed.urls`.
    package func check(allowed: [String]) throws(InspectorError) {
        try AlertRule.check(name: self.configuration.name)
        guard let origin = self.origin else {
            throw .invalid("url", "must begin with http:// or https://, and have no spaces, no fragment and only ASCII")
        }
        guard allowed.contains(where: { Self.origin(of: $0) == origin }) else {
            throw .invalid(
                "url",
                "its origin \(origin) is not allowed; add it to apus.alert.allowed.urls of all brokers, and restart them"
            )
        }
        switch self.receiver.format {
        case .webhook where (self.signingKey?.count ?? 0) < 16:
            throw .invalid(
                "secret", "a webhook needs at least 16 bytes in base64, such as whsec_$(openssl rand -base64 32)")
        case .alertmanager where self.configuration.secret != nil, .slack where self.configuration.secret != nil:
            throw .invalid("secret", "is not used by the format \(self.configuration.format)")
        case .webhook, .alertmanager, .slack, .dingtalk: break
        }
    }

    private var signingKey: [UInt8]? {
        self.configuration.secret.flatMap { Base64.decode($0.trimmingPrefix(Self.secretPrefix).utf8) }
    }

    /// The URL and the headers of a request, with its signature.
    ///
    /// Sources: Standard Webhooks 1.0; DingTalk's security settings of custom robots.
    package func request(id: String, body: [UInt8], at time: Timestamp) -> (url: String, headers: [String: String]) {
        func signature(key: [UInt8], _ message: [UInt8]) -> String {
            String(decoding: Base64.encode(ScramFunction.sha256.authenticationCode(key: key, message)), as: UTF8.self)
        }
        let url = self.configuration.url
        switch self.receiver.format {
        case .webhook:
            let seconds = time.rawValue / 1000
            let signed = signature(key: self.signingKey ?? [], Array("\(id).\(seconds).".utf8) + body)
            return (url, ["webhook-id": id, "webhook-timestamp": "\(seconds)", "webhook-signature": "v1,\(signed)"])
        case .alertmanager:
            let (base, path) = (url.prefix { $0 != "?" }, "/api/v2/alerts")
            return (
                base.hasSuffix(path) ? url : base.dropLast(base.hasSuffix("/") ? 1 : 0) + path + url[base.endIndex...],
                [:]
            )
        case .slack:
            return (url, [:])
        case .dingtalk:
            guard let secret = self.configuration.secret else { return (url, [:]) }
            let signed = signature(key: Array(secret.utf8), Array("\(time)\n\(secret)".utf8))
            let encoded = signed.percentEncoded(keeping: "")
            return ("\(url)\(url.contains("?") ? "&" : "?")timestamp=\(time)&sign=\(encoded)", [:])
        }
    }
}
