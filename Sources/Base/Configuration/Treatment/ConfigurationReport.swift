/// Reports all problems in a node's configuration, not only the first one.
package struct ConfigurationReport: Sendable {
    /// Problems that prevent the start, one per line.
    package private(set) var problems: [String] = []
    package private(set) var warnings: [String] = []
    /// Nil if there are problems.
    package private(set) var configuration: BrokerConfiguration?

    package init(_ properties: Properties) {
        self.look { () throws(ConfigurationError) in try BrokerConfigurationCheck.requireKRaft(properties) }
        guard self.problems.isEmpty else { return }
        let layers = BrokerConfiguration.withNodeID(ConfigLayers(properties: properties))
        let (settings, refused) = ConfigSettings.read(layers, table: .broker)
        self.problems = refused
        let check = BrokerConfigurationCheck(layers: layers, settings: settings)
        var roles: NodeRoles?
        self.look { () throws(ConfigurationError) in roles = try check.roles() }
        self.look { () throws(ConfigurationError) in _ = try check.nodeID() }
        self.look { () throws(ConfigurationError) in _ = try check.httpListener() }
        if let roles {
            self.look { () throws(ConfigurationError) in
                _ = try ListenerPlan(ListenerSource(layers: layers, settings: settings), roles: roles)
            }
            self.look { () throws(ConfigurationError) in
                try check.quorum(ControllerQuorumConfiguration(settings), nodeID: try check.nodeID(), roles: roles)
            }
        }
        self.look { () throws(ConfigurationError) in try check.relations() }
        self.look { () throws(ConfigurationError) in try check.unsupported() }
        self.look { () throws(ConfigurationError) in try BrokerConfigurationCheck.requireSpelling(properties) }
        // The result of the start itself.
        var configuration: BrokerConfiguration?
        self.look { () throws(ConfigurationError) in
            configuration = try BrokerConfiguration(properties: properties)
        }
        self.configuration = configuration
        self.warnings = check.warnings()
    }

    private mutating func look(_ check: () throws(ConfigurationError) -> Void) {
        do throws(ConfigurationError) {
            try check()
        } catch {
            let lines = error.message.split(separator: "\n").map(String.init)
            self.problems += lines.filter { !self.problems.contains($0) }
        }
    }
}
