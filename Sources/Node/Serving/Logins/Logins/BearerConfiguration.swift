import Configuration
import Core
import Glibc
import Metadata
import Networking
import System

/// The token validation rules of a listener, from Kafka's `sasl.oauthbearer.*` settings.
struct BearerConfiguration {
    let configuration: BrokerConfiguration
    let listener: ListenerEndpoint
    /// Java options, which contain the list of allowed URLs for key sets.
    let javaOptions: String
    /// Reads key sets.
    let threads: RemoteCallThreads
    /// Runs the timer that refreshes them.
    let loop: EventLoop
    let log: Logger
    let metadata: PublishedMetadata

    private static let package = "org.apache.kafka.common.security.oauthbearer."
    private static let signed = "\(package)OAuthBearerValidatorCallbackHandler"
    private static let unsigned = "\(package)internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
    private static let handlerKey = "sasl.server.callback.handler.class"

    /// Blocks until the issuer's keys are read.
    ///
    /// - Parameter module: the listener's JAAS entry, which contains the trust store for the issuer, or the options
    ///   for unsecured tokens.
    func rules(_ module: LoginModule?) throws(StartError) -> BearerRules {
        let mechanism = Mechanism.oauthBearer.rawValue
        let key = "\(self.listener.configPrefix)\(mechanism.lowercased()).\(Self.handlerKey)"
        switch self.configuration.mechanismValue(Self.handlerKey, listener: self.listener, mechanism: mechanism) {
        case Self.signed?:
            try Self.checkClaims(of: self.listener, in: self.configuration)
            return self.withGroups(try self.signedRules(module?.options ?? [:]))
        case Self.unsigned?:
            self.log.warn(
                "unsigned tokens are accepted: any client can authenticate as any user",
                ["listener": LogValue(self.listener.name)])
            return self.withGroups(try self.unsignedRules(module?.options ?? [:]))
        case nil:
            throw self.error("\(key) is missing; use \(Self.signed) for signed tokens")
        case let other?:
            throw self.error("\(key)=\(other): this handler is for another mechanism; use \(Self.signed)")
        }
    }

    /// Throws if the listener takes signed tokens without checking who has issued them, or for whom. A provider may sign the
    /// tokens of other tenants and services with the same keys.
    static func checkClaims(of listener: ListenerEndpoint, in configuration: BrokerConfiguration) throws(StartError) {
        let mechanism = Mechanism.oauthBearer.rawValue
        guard configuration.mechanismValue(Self.handlerKey, listener: listener, mechanism: mechanism) == Self.signed
        else { return }
        for (claim, expected, waiver) in [
            ("issuer", "sasl.oauthbearer.expected.issuer", "sasl.oauthbearer.allow.unverified.issuer"),
            ("audience", "sasl.oauthbearer.expected.audience", "sasl.oauthbearer.allow.unverified.audience"),
        ] {
            guard ConfigValue.entries(configuration.value(expected, listener: listener, mechanism: mechanism)).isEmpty,
                configuration.value(waiver, listener: listener, mechanism: mechanism)?.lowercased() != "true"
            else { continue }
            throw StartError(
                .listener,
                "listener \(listener.name): set \(expected), or \(waiver)=true to accept tokens with any \(claim)")
        }
    }

    private func withGroups(_ given: BearerRules) -> BearerRules {
        guard let claim = self["apus.sasl.oauthbearer.groups.claim.name"],
            let authorizer = self.configuration.authorizer
        else { return given }
        let metadata = self.metadata
        var rules = given
        rules.groupsClaim = GroupsClaim(claim)
        rules.groupsRefusal = { metadata.current.image.kafkaRefusal }
        rules.superUsers = Set(authorizer.superUsers.map { ExactText($0) })
        return rules
    }

    private func error(_ reason: String) -> StartError {
        StartError(.listener, "listener \(self.listener.name): \(reason)")
    }

    private subscript(name: String) -> String? {
        let text = self.configuration.value(name, listener: self.listener, mechanism: Mechanism.oauthBearer.rawValue)
        return text?.isEmpty == true ? nil : text
    }

    private func list(_ name: String) -> [String] { ConfigValue.entries(self[name]) }

    private func integer(_ name: String) throws(StartError) -> Int64 {
        guard let text = self[name], let value = Int64(text), value >= 0 else {
            throw self.error("\(name) must be a non-negative number")
        }
        return value
    }

    private func signedRules(_ options: [String: String]) throws(StartError) -> BearerRules {
        var rules = BearerRules(.required(try self.keySource(options)))
        rules.subjectClaim = self["sasl.oauthbearer.sub.claim.name"] ?? "sub"
        rules.issuer = self["sasl.oauthbearer.expected.issuer"]
        rules.audiences = self.list("sasl.oauthbearer.expected.audience")
        rules.scopeClaim = self["sasl.oauthbearer.scope.claim.name"] ?? "scope"
        rules.requiredScope = self.list("apus.sasl.oauthbearer.required.scope")
        rules.clockSkew = .seconds(try self.integer("sasl.oauthbearer.clock.skew.seconds"))
        return rules
    }

    private func unsignedRules(_ options: [String: String]) throws(StartError) -> BearerRules {
        var rules = BearerRules(.none)
        rules.subjectClaim = options["unsecuredValidatorPrincipalClaimName"] ?? "sub"
        rules.scopeClaim = options["unsecuredValidatorScopeClaimName"] ?? "scope"
        rules.requiredScope = (options["unsecuredValidatorRequiredScope"] ?? "").split(separator: " ").map(String.init)
        let name = "unsecuredValidatorAllowableClockSkewMs"
        guard let skew = Int64(options[name] ?? "0"), skew >= 0 else {
            throw self.error("\(name) must be a non-negative number")
        }
        rules.clockSkew = .milliseconds(skew)
        return rules
    }

    // MARK: Keys

    private static let urlKey = "sasl.oauthbearer.jwks.endpoint.url"

    /// Tokens with unknown keys cause a refresh, and clients can send them at any rate.
    private static let refreshIntervalMin = Interval.seconds(1)
    private static let ageCheckInterval = Interval.milliseconds(500)

    private func keySource(_ options: [String: String]) throws(StartError) -> KeySource {
        guard let url = self[Self.urlKey] else {
            throw self.error("\(Self.urlKey) is missing: it is the URL of the issuer's key set")
        }
        let endpoint = try IssuerEndpoint(
            url, key: Self.urlKey, of: .listener(name: self.listener.name), options: options,
            javaOptions: self.javaOptions, log: self.log)
        let refresh = Interval.milliseconds(try self.integer("sasl.oauthbearer.jwks.endpoint.refresh.ms"))
        let backoff = Interval.milliseconds(try self.integer("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"))
        let backoffMax = Interval.milliseconds(try self.integer("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"))
        // A missing file is a configuration error, but an issuer may be temporarily unavailable.
        let keys = try self.firstKeys(endpoint, backoff: backoff, patience: endpoint.isFile ? .zero : backoffMax)
        let (threads, clock, log, name) = (self.threads, self.loop.clock, self.log, self.listener.name)
        // As in Kafka, a changed file takes effect without waiting for the refresh.
        let source = KeySource(
            keys: keys, refreshInterval: endpoint.isFile ? Self.refreshIntervalMin : refresh,
            retryInterval: endpoint.isFile ? Self.refreshIntervalMin : max(Self.refreshIntervalMin, backoff),
            retryIntervalMax: backoffMax, clock: { clock.monotonic }
        ) { done in
            let isAccepted = threads.submit {
                do throws(StartError) {
                    done(try Self.keys(of: endpoint))
                } catch {
                    Self.report(error, listener: name, to: log)
                    done(nil)
                }
            }
            if !isAccepted { done(nil) }
        }
        self.loop.execute { [loop] in Self.keepFresh(source, on: loop) }
        return source
    }

    /// Without keys, the listener would reject valid tokens, and Java clients do not try again after that.
    private func firstKeys(
        _ endpoint: IssuerEndpoint, backoff: Interval, patience: Interval
    ) throws(StartError) -> VerificationKeySet {
        let deadline = self.loop.clock.monotonic + patience
        var wait = max(backoff, .milliseconds(10))
        while true {
            do throws(StartError) {
                return try Self.keys(of: endpoint)
            } catch {
                let left = deadline - self.loop.clock.monotonic
                guard left > .zero else { throw self.error("\(Self.urlKey): \(error.message)") }
                Self.report(error, listener: self.listener.name, to: self.log)
                usleep(UInt32(clamping: min(wait, left).nanoseconds / 1000))
                wait = wait + wait
            }
        }
    }

    private static func keys(of endpoint: IssuerEndpoint) throws(StartError) -> VerificationKeySet {
        guard let keys = VerificationKeySet(try endpoint.read()) else {
            throw StartError(.listener, "\(endpoint.name) is not a JWK set")
        }
        return keys
    }

    private static func report(_ error: StartError, listener: String, to log: Logger) {
        log.warn(
            "cannot read the issuer's key set", ["listener": LogValue(listener), "error": LogValue(error.message)])
    }

    private static func keepFresh(_ source: KeySource, on loop: EventLoop) {
        _ = loop.schedule(after: Self.ageCheckInterval) { [weak source] in
            guard let source else { return }
            source.refreshIfOld()
            Self.keepFresh(source, on: loop)
        }
    }
}
