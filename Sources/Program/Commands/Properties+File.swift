import Chaos
import Configuration
import Glibc
import Networking

extension Properties {
    /// Reads a file or a pipe, applies `overrides` (`key=value`), and resolves variables. Does not validate the values.
    ///
    /// - Parameter file: nil if there are only the overrides.
    init(file: String?, overrides: [String] = []) throws(CommandFailure) {
        try self.init(overrides: overrides) { () throws(ConfigurationError) in
            guard let file else { return Properties() }
            return try Self.parse(file)
        }
    }

    /// The same with the variables and the defaults of a container image.
    ///
    /// - Parameter file: nil for the file of the image, which may be missing.
    init(_ image: ImageEnvironment, file: String?, overrides: [String]) throws(CommandFailure) {
        let file = file ?? (Self.exists(ImageEnvironment.file) ? ImageEnvironment.file : nil)
        let given = try Properties(overrides: overrides) { () throws(ConfigurationError) in
            try image.added(to: try file.map(Self.parse) ?? Properties(), file: PropertyFile.bytes, exists: Self.exists)
        }
        self = ImageEnvironment.completed(given)
        let foreign = image.foreignVariables(beside: self)
        guard foreign.isEmpty else {
            let hint = "The variables are those of the image apache/kafka. The data is in KAFKA_LOG_DIRS, by default "
            throw CommandFailure(
                lines: (foreign + [hint + "/var/lib/kafka/data; mount the volume there."]).joined(separator: "\n"))
        }
    }

    private init(overrides: [String], _ read: () throws(ConfigurationError) -> Properties) throws(CommandFailure) {
        do throws(ConfigurationError) {
            var properties = try read()
            for override in overrides { try properties.override(override) }
            let providers = ConfigProviders(file: PropertyFile.bytes)
            let resolved = try providers.resolve(properties)
            try Self.checkPasswordFiles(of: resolved)
            try resolved.requireSeparateSecrets()
            self = resolved
        } catch {
            throw CommandFailure("\(error)")
        }
    }

    /// A line break ends a string in JAAS, so its parser would complain about the text after the password.
    private static func checkPasswordFiles(of properties: Properties) throws(ConfigurationError) {
        for property in properties.effective where property.key.hasSuffix("sasl.jaas.config") {
            let value = Array(property.value.utf8)
            let ending = Array("\n\"".utf8)
            guard value.firstRange(of: ending) != nil else { continue }
            for path in ConfigProviders.paths(of: property) {
                let quoted: [UInt8] = try PropertyFile.bytes(of: path) + [UInt8(ascii: "\"")]
                guard Array(quoted.suffix(2)) == ending, value.firstRange(of: quoted) != nil else { continue }
                throw ConfigurationError(
                    .invalidValue,
                    "\(property.key): \(path) ends with a line break; write the file or its Secret without one, "
                        + "for example with printf in place of echo")
            }
        }
    }

    private static func parse(_ file: String) throws(ConfigurationError) -> Properties {
        var bytes = try PropertyFile.bytes(of: file)
        do {
            bytes = try LocalCluster.followingMove(bytes, of: file)
        } catch {
            throw ConfigurationError(.unreadableFile, error.message)
        }
        return try PropertyFile.parse(bytes, file: file, exists: Self.exists)
    }

    private static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }
}
