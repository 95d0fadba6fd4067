package import Configuration
import Glibc
import Inspection

/// Reads the `server.properties` of a node for commands.
package enum NodeConfigurationFile {
    /// Reads the file and applies `overrides` (`key=value`). Writes warnings to the terminal.
    ///
    /// - Throws: `CommandFailure` with one line for each problem.
    package static func load(
        _ path: String, overrides: [String] = [], terminal: Terminal
    ) throws(CommandFailure) -> BrokerConfiguration {
        try self.load(try Properties(file: path, overrides: overrides), terminal: terminal)
    }

    /// The same for properties that are already read.
    static func load(_ properties: Properties, terminal: Terminal) throws(CommandFailure) -> BrokerConfiguration {
        do {
            var configuration = try BrokerConfiguration(properties: properties)
            let plan = configuration.listeners
            let advertised = plan.advertised + (configuration.quorum.voters.isEmpty ? plan.advertisedController : [])
            if advertised.contains(where: \.host.isEmpty) {
                var layers = ConfigLayers(properties: properties)
                layers.hostName = self.hostName
                configuration = try BrokerConfiguration(layers)
            }
            for warning in configuration.warnings + self.accessWarnings(of: configuration) {
                terminal.complain("warning: \(warning)")
            }
            return configuration
        } catch {
            throw CommandFailure(lines: "\(error)")
        }
    }

    /// Valid configs that give people more or fewer rights than they seem to.
    static func accessWarnings(of configuration: BrokerConfiguration) -> [String] {
        let hasSignOn: Bool = configuration.settings.string("apus.oidc.issuer")?.isEmpty == false
        guard let authorizer = configuration.authorizer else {
            guard hasSignOn else { return [] }
            return ["every person whom apus.oidc.issuer admits may do everything; set authorizer.class.name"]
        }
        return authorizer.superUsers.compactMap { (user: String) -> String? in
            let advice: String? =
                user.hasPrefix("User:")
                ? PrincipalCheck.advice(for: user, hasSignOn: hasSignOn)
                : "use User:NAME, or give a group a role with the preset operator"
            return advice.map { "super.users: \(user) matches no client; \($0)" }
        }
    }

    /// The canonical name of this machine. Blocks on DNS.
    private static var hostName: String {
        var bytes = [CChar](repeating: 0, count: 256)
        guard gethostname(&bytes, bytes.count - 1) == 0 else { return "localhost" }
        let name = String(decoding: bytes.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
        var hints = addrinfo()
        hints.ai_flags = AI_CANONNAME
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(name, nil, &hints, &found) == 0 else { return name }
        defer { freeaddrinfo(found) }
        return found?.pointee.ai_canonname.map { String(cString: $0) } ?? name
    }
}
