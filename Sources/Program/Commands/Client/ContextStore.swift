import Chaos
import Configuration
import Core
import FoundationEssentials
import Glibc

/// The saved contexts of a user, in `~/.config/apus/contexts`.
///
/// `NAME.json` has the options and the login of a context, and `current` the name of the current one. Only the user
/// can open the directory, because it has secrets. Each file is replaced atomically: after kill -9 or a power loss
/// it has its old contents or the new ones.
struct ContextStore {
    /// Nil if the user has no home directory.
    private let folder: String?

    struct Context: Codable {
        var version = 1
        var options: ConnectionOptions
        var login: StoredLogin?
    }

    private static let nameBytesMax = 100

    init() {
        let environment = ProcessArguments.environment
        let homes = [environment["XDG_CONFIG_HOME"], environment["HOME"].map { "\($0)/.config" }]
        self.folder = homes.compactMap(\.self).first { $0.hasPrefix("/") }.map { "\($0)/apus/contexts" }
    }

    /// The names of all contexts, sorted.
    func names() throws -> [String] {
        guard let folder = self.folder, FileManager.default.fileExists(atPath: folder) else { return [] }
        return try FileManager.default.contentsOfDirectory(atPath: folder).filter { $0.hasSuffix(".json") }
            .map { String($0.dropLast(".json".count)) }.sorted()
    }

    /// The name of the current context; nil if there is none.
    func current() throws -> String? {
        guard let file = self.folder.map({ "\($0)/current" }), FileManager.default.fileExists(atPath: file) else {
            return nil
        }
        let name = try String(contentsOfFile: file, encoding: .utf8).trimmed
        return name.isEmpty ? nil : name
    }

    func context(_ name: String) throws -> Context {
        let file = try self.existingFile(of: name)
        let contents = try Data(contentsOf: URL(filePath: file))
        do {
            let stored = try JSONDecoder().decode(Context.self, from: contents)
            if stored.version == 1 { return stored }
        } catch {
            // The decoder's message could quote a password.
        }
        throw CommandFailure("\(file) is damaged or from a later release; replace it with 'apus context set \(name)'")
    }

    /// Removes the context's login, because the options may be those of another cluster.
    func save(_ options: ConnectionOptions, as name: String) throws {
        let file = try self.file(of: name)
        try self.locked { try self.write(Context(options: options), to: file) }
    }

    /// Reads a context, and saves what `body` makes of it. Other commands wait with their changes meanwhile.
    func change<Value>(_ name: String, _ body: (inout Context) throws -> Value) throws -> Value {
        try self.locked { () throws -> Value in
            var context = try self.context(name)
            let value = try body(&context)
            try self.write(context, to: self.file(of: name))
            return value
        }
    }

    /// - Parameter name: nil for no current context.
    func setCurrent(_ name: String?) throws {
        if let name { _ = try self.context(name) }
        try self.write(Data("\(name ?? "")\n".utf8), to: "\(self.requiredFolder())/current")
    }

    /// If it is the current context, there is none afterwards.
    func delete(_ name: String) throws {
        let file = try self.existingFile(of: name)
        if try self.current() == name { try self.setCurrent(nil) }
        try self.locked { try FileManager.default.removeItem(atPath: file) }
    }

    private func locked<Value>(_ body: () throws -> Value) throws -> Value {
        let folder = try self.requiredFolder()
        // Without the directory, there is no login that a command could be renewing.
        guard FileManager.default.fileExists(atPath: folder) else { return try body() }
        guard let lock = FolderLock(folder, waits: true) else {
            let cause = String(cString: strerror(errno))
            throw CommandFailure("cannot lock \(folder): \(cause)")
        }
        defer { lock.release() }
        return try body()
    }

    private func existingFile(of name: String) throws -> String {
        let file = try self.file(of: name)
        guard FileManager.default.fileExists(atPath: file) else {
            throw CommandFailure(
                "there is no context '\(name)'; 'apus context list' shows all, and 'apus context set' adds one")
        }
        return file
    }

    private func file(of name: String) throws(CommandFailure) -> String {
        let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
        guard isPlain, (1...Self.nameBytesMax).contains(name.utf8.count) else {
            throw CommandFailure(
                "the name of a context has 1 to \(Self.nameBytesMax) letters, digits, '.', '_' and '-'")
        }
        return "\(try self.requiredFolder())/\(name).json"
    }

    private func requiredFolder() throws(CommandFailure) -> String {
        guard let folder = self.folder else {
            throw CommandFailure("contexts need a directory; set HOME or XDG_CONFIG_HOME to an absolute path")
        }
        return folder
    }

    private func write(_ context: Context, to file: String) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        try self.write(encoder.encode(context), to: file)
    }

    private func write(_ contents: Data, to file: String) throws {
        let folder = try self.requiredFolder()
        do {
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: folder)
            try contents.write(to: URL(filePath: file), options: .atomic)
            try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: file)
        } catch {
            throw CommandFailure("cannot write \(file): \(FileFailure.reason(error))")
        }
    }
}
