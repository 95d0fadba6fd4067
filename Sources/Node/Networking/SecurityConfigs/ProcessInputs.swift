package import Configuration
import Glibc
import System

extension ConfigProviders {
    /// With the environment and the file system of this process.
    package init(file: @escaping (_ path: String) throws(ConfigurationError) -> [UInt8]) {
        self.init(file: file, environment: { getenv($0).map { String(cString: $0) } }) { path in
            // Reading the file reports why it cannot be found.
            guard let resolved = realpath(path, nil) else { return path }
            defer { free(resolved) }
            return String(cString: resolved)
        }
    }
}

extension PropertyFile {
    /// Reads a file or a pipe. Blocks on the disk.
    package static func bytes(of path: String) throws(ConfigurationError) -> [UInt8] {
        do {
            return try InputFile.contents(of: path, bytesMax: Self.bytesMax)
        } catch {
            throw ConfigurationError(
                .unreadableFile, error.number == ENOENT ? "\(path): the file does not exist" : "\(error)")
        }
    }
}

extension JavaOption {
    /// The options that Java would get in the environment of this process.
    package static var ofProcess: String { Self.options { getenv($0).map { String(cString: $0) } } }
}

extension LoginFile {
    private static let bytesMax = 1 << 20

    /// The JAAS file specified in KAFKA_OPTS; empty if there is none.
    package static func ofProcess() throws(StartError) -> LoginFile {
        guard let path = LoginFile.path(in: JavaOption.ofProcess) else { return LoginFile() }
        let contents: [UInt8]
        do throws(SystemError) {
            contents = try InputFile.contents(of: path, bytesMax: self.bytesMax)
        } catch {
            throw StartError(.listener, error.number == ENOENT ? "\(path) is missing; KAFKA_OPTS names it" : "\(error)")
        }
        do throws(ConfigurationError) {
            return try LoginFile(bytes: contents, javaOptions: JavaOption.ofProcess)
        } catch {
            throw StartError(.listener, "\(path): \(error.message)")
        }
    }
}
