package import CommandLineArguments
package import Configuration

/// Reads the `server.properties` of a node for commands.
package enum NodeConfigurationFile {
    /// Reads the file and applies `overrides` (`key=value`). Writes warnings to the terminal.
    ///
    /// - Throws: `CommandFailure` with one line for each problem.
    package static func load(
        _ path: String, overrides: [String] = [], terminal: Terminal
    ) throws(CommandFailure) -> BrokerConfiguration {
        let properties = try Properties(file: path, overrides: overrides)
        do {
            let configuration = try BrokerConfiguration(properties: properties)
            for warning in configuration.warnings { terminal.complain("warning: \(warning)") }
            return configuration
        } catch {
            throw CommandFailure(lines: "\(error)")
        }
    }
}
