import Configuration
import Core
import FoundationEssentials
import Operations

/// `apus export`: writes the files that `apus apply` reads.
enum ExportCommand {
    static var command: Command { Command(self.declaration) { try self.run($0, $1) } }

    private static let declaration = CommandDeclaration(
        "export", "Write the topics, users, ACLs and more of any cluster as YAML files.",
        discussion: "'apus apply' reads the files. Passwords become references to variables. No file is overwritten.",
        options: [
            OptionDeclaration(
                "--kind", value: "KIND", repeated: true, completion: .choices(ResourceKind.allCases.map(\.rawValue)),
                "Only this kind; default: all.")
        ] + AdminOutput.options,
        operands: [
            OperandDeclaration(
                "FOLDER", required: false, completion: .files, "Gets a file for each kind; default: standard output.")
        ],
        examples: ["apus export kafka/", "apus export --kind Topic"])

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let names = parsed.values("--kind")
        let kinds = ResourceKind.allCases.filter { names.isEmpty || names.contains($0.rawValue) }
        let export = try ClientSession.administer(parsed) { try await ResourceExport(kinds, from: $0) }
        for note in export.notes { terminal.complain(note) }
        if export.files.isEmpty { terminal.complain("there is nothing to export") }
        let json: [JSONValue] = export.files.map { .object(["name": .string($0.name), "text": .string($0.text)]) }
        guard let folder = parsed.operands.first, folder != "-" else {
            terminal.write(
                parsed.has("--json") ? JSONValue.array(json).text + "\n" : export.files.map { $0.text }.joined())
            return 0
        }
        guard !folder.isEmpty else { throw parsed.misuse("the name of the folder is empty") }
        let paths = export.files.map { folder.hasSuffix("/") ? folder + $0.name : "\(folder)/\($0.name)" }
        if let taken = paths.first(where: { FileManager.default.fileExists(atPath: $0) }) {
            throw CommandFailure("\(taken) exists already; remove it, or choose another folder")
        }
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        try self.checkIsNew(export, in: folder)
        for (path, file) in zip(paths, export.files) {
            // After a crash, a file is complete or missing.
            try file.text.write(toFile: path, atomically: true, encoding: .utf8)
        }
        AdminOutput.show(.array(json), or: paths.map { "Wrote \($0)." }, parsed, terminal)
        return 0
    }

    /// `apus apply` refuses a folder that declares a resource twice.
    private static func checkIsNew(_ export: ResourceExport, in folder: String) throws {
        var present = ResourceFiles.withoutReferences
        var seen: Set<String> = []
        for file in try ApplyCommand.files(at: folder, isWanted: true, seen: &seen) {
            present.read(try AdminInput.text(of: file), file: file)
        }
        if let error = present.errors.first {
            throw CommandFailure(
                "cannot tell what \(folder) declares: \(error); correct that, or choose another folder")
        }
        guard let repeated = export.firstRepetition(of: present) else { return }
        throw CommandFailure("\(repeated) is already declared; choose another folder, or other kinds with --kind")
    }
}
