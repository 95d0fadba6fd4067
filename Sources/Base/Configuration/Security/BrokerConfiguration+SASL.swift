package import Core

extension BrokerConfiguration {
    /// The text of `listener.name.<listener>.<mechanism>.<name>`.
    package func mechanismValue(_ name: String, listener: ListenerEndpoint, mechanism: String) -> String? {
        precondition(ConfigTable.broker[name] != nil, "undeclared config \(name)")
        return self.layers.text("\(listener.configPrefix)\(mechanism.lowercased()).\(name)")?.trimmed
    }

    /// Whether `name` is set for `listener` itself.
    package func hasOwnValue(_ name: String, listener: ListenerEndpoint) -> Bool {
        self.layers.text(listener.configPrefix + name) != nil
    }

    /// The JAAS login module of a mechanism on a listener; nil if there is none.
    ///
    /// As in Kafka, the order is: the `sasl.jaas.config` of the listener and mechanism, the section
    /// `<listener>.KafkaServer` of the JAAS file, its section `KafkaServer`. A `sasl.jaas.config` without prefix is
    /// ignored on a broker.
    ///
    /// - Parameter className: the class without its package. A section may have modules for several mechanisms.
    package func loginModule(
        listener: ListenerEndpoint, mechanism: String, className: String, file: LoginFile
    ) throws(ConfigurationError) -> LoginModule? {
        let key = "\(listener.configPrefix)\(mechanism.lowercased()).sasl.jaas.config"
        if let text = self.layers.text(key) {
            let module: LoginModule
            do throws(ConfigurationError) {
                module = try LoginModule(text)
            } catch {
                throw ConfigurationError(error.code, "\(self.layers.origin(key)): \(key): \(error.message)")
            }
            guard module.className.hasSuffix(".\(className)") else {
                throw ConfigurationError(
                    .unsupported, "\(self.layers.origin(key)): \(key): expected the class \(className) for \(mechanism)"
                )
            }
            return module
        }
        let section = file.sections["\(listener.name.lowercased()).KafkaServer"] ?? file.sections["KafkaServer"]
        return section?.first { $0.className.hasSuffix(".\(className)") }
    }

    /// The maximum session lifetime of a mechanism on a listener; nil for no limit.
    package func sessionMax(listener: ListenerEndpoint, mechanism: String) throws(ConfigurationError) -> Interval? {
        let name = "connections.max.reauth.ms"
        let text = self.value(name, listener: listener, mechanism: mechanism) ?? "0"
        guard let milliseconds = Int64(text) else {
            throw ConfigurationError(.invalidValue, "\(name)=\(text): expected a number for listener \(listener.name)")
        }
        return milliseconds > 0 ? .milliseconds(milliseconds) : nil
    }
}
