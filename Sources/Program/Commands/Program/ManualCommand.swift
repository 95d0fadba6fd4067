import Configuration
import FoundationEssentials

/// `apus manual`: writes the manual pages.
enum ManualCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "manual", "Write the manual pages of all commands.",
                discussion: "The package and 'make install' include these pages.",
                operands: [OperandDeclaration("DIR", completion: .directories, "The directory for the pages.")],
                examples: ["apus manual ~/.local/share/man/man1"])
        ) { parsed, _ in
            let folder = parsed.operands[0]
            do {
                try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
                for page in ManualPage.pages(of: ApusProgram.declaration, version: ApusProgram.version) {
                    try page.text.write(toFile: "\(folder)/\(page.fileName)", atomically: false, encoding: .utf8)
                }
            } catch {
                throw CommandFailure("cannot write to \(folder); specify a directory that you can write")
            }
            return 0
        }
    }
}
