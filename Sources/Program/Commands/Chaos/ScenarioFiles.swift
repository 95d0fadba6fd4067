import Configuration
import Core
import FoundationEssentials

/// Finds the files of chaos scenarios.
struct ScenarioFiles {
    private static let folder = "chaos"
    private static let suffix = ".yaml"

    let installation: Installation

    /// The scenario files in `folder`, sorted by name.
    static func paths(in folder: String) throws(CommandFailure) -> [String] {
        do {
            return try FileManager.default.contentsOfDirectory(atPath: folder).sorted()
                .filter { $0.hasSuffix(self.suffix) }.map { "\(folder)/\($0)" }
        } catch {
            throw CommandFailure("the directory \(folder) does not exist")
        }
    }

    /// The scenarios that can be run by name, sorted by it. One in `./chaos` hides a shipped one with its name.
    func named() throws(CommandFailure) -> [(name: String, path: String)] {
        var paths: [String: String] = [:]
        for folder in [self.installation.file(Self.folder), Self.folder] {
            guard let folder, Self.isDirectory(folder), FileManager.default.isReadableFile(atPath: folder) else {
                continue
            }
            for path in try Self.paths(in: folder) {
                paths[String(path.dropFirst(folder.count + 1).dropLast(Self.suffix.count))] = path
            }
        }
        guard !paths.isEmpty else { throw self.installation.missingFile(Self.folder) }
        return paths.sorted { $0.key < $1.key }.map { (name: $0.key, path: $0.value) }
    }

    /// The file that `operand` means: a path, or else the name of a scenario.
    func path(of operand: String) throws(CommandFailure) -> String {
        if operand.contains("/") { return operand }
        if FileManager.default.fileExists(atPath: operand), !Self.isDirectory(operand) { return operand }
        let name = operand.hasSuffix(Self.suffix) ? String(operand.dropLast(Self.suffix.count)) : operand
        let scenarios = try self.named()
        if let scenario = scenarios.first(where: { $0.name == name }) { return scenario.path }
        let hint = NearestName.of(name, among: scenarios.map(\.name)).map { "did you mean '\($0)'?" }
        throw CommandFailure("'\(operand)' is neither a file nor a scenario; \(hint ?? "see 'apus chaos list'")")
    }

    private static func isDirectory(_ path: String) -> Bool {
        FileManager.default.fileExists(atPath: "\(path)/.")
    }
}
