package import Configuration
package import Core
package import Networking

/// Kafka's client configs.
package struct ClientProperties {
    private let properties: Properties
    /// Where they come from, for errors.
    private let file: String

    package init(_ properties: Properties, file: String) { (self.properties, self.file) = (properties, file) }

    /// Whether the name of a config begins with one of `prefixes`.
    package func hasAny(of prefixes: [String]) -> Bool {
        self.properties.entries.contains { prefixes.contains(where: $0.key.hasPrefix) }
    }

    /// These configs, and those of `defaults` that they lack, unless their names begin with one of `prefixes`.
    package func completed(by defaults: ClientProperties, except prefixes: [String]) -> ClientProperties {
        let entries =
            defaults.properties.entries.filter { !prefixes.contains(where: $0.key.hasPrefix) } + self.properties.entries
        let files = [self, defaults].filter { !$0.properties.entries.isEmpty }.map(\.file)
        return ClientProperties(Properties(entries), file: files.isEmpty ? self.file : files.joined(separator: " or "))
    }

    /// The TLS configuration, or nil without TLS.
    package func tls() throws -> TLSConfiguration? {
        guard try self.security().usesTLS else { return nil }
        var tls = TLSConfiguration()
        let stores = TLSStores { self[$0] }
        do {
            tls.trust = try stores.trust()
            tls.identity = try stores.identity()
        } catch {
            throw CommandFailure("\(self.file): \(error)")
        }
        // Kafka's default is https. An empty value disables host name verification.
        tls.checksHost = (self["ssl.endpoint.identification.algorithm"] ?? "https").lowercased() == "https"
        return tls
    }

    /// The SASL login, or nil without SASL.
    package func login() throws -> ClientLogin? {
        guard try self.security().usesSASL else { return nil }
        let text = self["sasl.mechanism"] ?? "GSSAPI"
        guard let mechanism = Mechanism(rawValue: text) else {
            throw self.invalid("sasl.mechanism", "one of \(Mechanism.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        let (module, source) = try self.loginModule()
        do {
            if mechanism == .oauthBearer { return try self.bearerLogin(module) }
            if mechanism == .gssapi {
                let service = try module.kerberosServiceName(configured: self["sasl.kerberos.service.name"])
                return ClientLogin(KerberosLogin(try KerberosKeys(options: module.options), serviceName: service))
            }
            guard let user = module.options["username"], let password = module.options["password"] else {
                throw ConfigurationError(.missingKey, "username and password are required")
            }
            let isToken = module.options["tokenauth"]?.lowercased() == "true"
            return ClientLogin(mechanism, user: user, password: password, isToken: isToken)
        } catch {
            throw CommandFailure("\(source): \(error)")
        }
    }

    /// As in Kafka, `sasl.jaas.config` takes precedence over the JAAS file of `KAFKA_OPTS`.
    private func loginModule() throws -> (LoginModule, source: String) {
        if let entry = self["sasl.jaas.config"] {
            let source = self.label(of: "sasl.jaas.config")
            do {
                return (try LoginModule(entry), source)
            } catch {
                throw CommandFailure("\(source): \(error)")
            }
        }
        guard let module = try LoginFile.ofProcess().sections["KafkaClient"]?.first else {
            throw CommandFailure(
                "\(self.file): sasl.jaas.config is required, or a JAAS file with a KafkaClient section in "
                    + "KAFKA_OPTS=-Djava.security.auth.login.config=FILE")
        }
        return (module, "the KafkaClient section of the JAAS file")
    }

    private func bearerLogin(_ module: LoginModule) throws -> ClientLogin {
        var configs = self.properties.values
        // Before Kafka 4, the handler was also in this package.
        configs[LoginCallback.key] = self[LoginCallback.key]?.replacing(".oauthbearer.secured.", with: ".oauthbearer.")
        if let handler = configs[LoginCallback.key], LoginCallback(rawValue: handler) == nil {
            throw CommandFailure("\(LoginCallback.key) names Java code; use \(LoginCallback.issued.rawValue)")
        }
        let bearer = BearerLoginConfiguration(
            client: configs, options: module.options, javaOptions: JavaOption.ofProcess)
        return ClientLogin(try bearer.login())
    }

    /// The value of a config that is one of `choices`, in lower case.
    package func choice(_ key: String, of choices: [String]) throws(CommandFailure) -> String? {
        guard let text = self[key]?.lowercased() else { return nil }
        guard choices.contains(text) else { throw self.invalid(key, "one of \(choices.joined(separator: ", "))") }
        return text
    }

    package func integer(_ key: String, in range: ClosedRange<Int>) throws(CommandFailure) -> Int? {
        guard let text = self[key] else { return nil }
        guard let number = Int(text), range.contains(number) else {
            throw self.invalid(key, "an integer from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    /// Quotes the value only if the user has typed it as an argument, because files have secrets.
    private func invalid(_ key: String, _ expected: String) -> CommandFailure {
        let isArgument = self.properties[key].map { $0.origin == .commandLine && $0.unresolved.isEmpty } ?? false
        let shown = isArgument ? self[key]?.quotable : nil
        return CommandFailure("\(self.label(of: key)) is \(shown ?? "invalid"); expected \(expected)")
    }

    /// How an error names a config: with its file and, if known, its line. An argument has no file.
    package func label(of key: String) -> String {
        if self.properties[key]?.origin == .commandLine { return key }
        guard let origin = self.properties[key]?.origin, case .file = origin else { return "\(self.file): \(key)" }
        return "\(origin): \(key)"
    }

    /// The value of `security.protocol`.
    package func security() throws -> SecurityProtocol {
        let text = self["security.protocol"] ?? "PLAINTEXT"
        guard let security = SecurityProtocol(name: text) else {
            let names = SecurityProtocol.allCases.map(\.name).joined(separator: ", ")
            throw self.invalid("security.protocol", "one of \(names)")
        }
        return security
    }

    /// As in Kafka, white space around a value does not count.
    package subscript(key: String) -> String? { self.properties[key]?.value.trimmed }
}
