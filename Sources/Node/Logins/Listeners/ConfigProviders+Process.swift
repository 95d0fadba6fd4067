package import Configuration
import EventLoop
import Glibc

extension ConfigProviders {
    /// With the environment of this process.
    package init(file: @escaping (_ path: String) throws(ConfigurationError) -> [UInt8]) {
        self.init(file: file, environment: { getenv($0).map { String(cString: $0) } })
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
