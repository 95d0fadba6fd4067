import CommandLineArguments
import Configuration
import FileSystem
import Glibc
import KafkaPrimitives

extension Properties {
    /// Reads a file, applies `overrides` (`key=value`), and resolves variables. Does not validate the values.
    init(file: String, overrides: [String] = []) throws(CommandFailure) {
        do throws(ConfigurationError) {
            var properties = try PropertyFile.parse(try Self.text(of: file), file: file)
            for override in overrides { try properties.override(override) }
            let providers = ConfigProviders(file: Self.text, environment: { getenv($0).map { String(cString: $0) } })
            self = try providers.resolve(properties)
        } catch {
            throw CommandFailure("\(error)")
        }
    }

    private static func text(of path: String) throws(ConfigurationError) -> String {
        let bytes: ByteSlice?
        do {
            bytes = try PosixFileSystem().contents(of: path, maxBytes: PropertyFile.bytesMax)
        } catch {
            throw ConfigurationError(.unreadableFile, "\(path): \(error)")
        }
        guard let bytes else { throw ConfigurationError(.unreadableFile, "\(path): the file does not exist") }
        return bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    }
}
