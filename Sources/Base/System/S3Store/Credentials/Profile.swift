import Core
import Glibc

/// The entries of the selected profile in AWS's shared files `credentials` and `config`.
struct Profile {
    private static let fileBytesMax = 1 << 20

    let name: String
    /// Whether one of the files has its section.
    private(set) var exists = false
    private var values: [String: String] = [:]

    /// A missing file has no entries.
    init(environment: [String: String]) throws(CredentialError) {
        self.name = environment["AWS_PROFILE"] ?? "default"
        let files = [("AWS_CONFIG_FILE", "config"), ("AWS_SHARED_CREDENTIALS_FILE", "credentials")]
        for (variable, file) in files {
            guard let path = environment[variable] ?? environment["HOME"].map({ "\($0)/.aws/\(file)" }) else {
                continue
            }
            do throws(SystemError) {
                self.read(try InputFile.contents(of: path, bytesMax: Self.fileBytesMax))
            } catch {
                // A service often has no home directory that it may read.
                let isAbsent = error.number == ENOENT || environment[variable] == nil
                guard isAbsent else { throw CredentialError("\(variable): \(error)") }
            }
        }
    }

    subscript(key: String) -> String? { self.values[key].flatMap { $0.isEmpty ? nil : $0 } }

    private mutating func read(_ bytes: [UInt8]) {
        var isSelected = false
        let lines = bytes.split { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
        for line in lines.map({ String(decoding: $0, as: UTF8.self).trimmed }) {
            if line.hasPrefix("[") {
                let section = String(line.dropFirst().prefix { $0 != "]" }).trimmed
                isSelected = section == self.name || section == "profile \(self.name)"
                if isSelected { self.exists = true }
            } else if isSelected, let equals = line.firstIndex(of: "=") {
                self.values[String(line[..<equals]).trimmed.lowercased()] = String(line[equals...].dropFirst()).trimmed
            }
        }
    }
}
