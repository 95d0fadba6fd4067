import Configuration
import FoundationEssentials
import Glibc
import System

/// `apus simulate`: runs the program `apus-simulate`, which is separate to keep the simulator out of the server.
enum SimulateCommand {
    private static let name = "simulate"
    private static let programName = "apus-simulate"
    private static let advice = """
        Build it in the repository of Apus with 'scripts/release.sh apus-simulate', and put it beside apus or on the \
        PATH.
        """

    static var command: Command {
        Command(
            CommandDeclaration(
                self.name, "Simulate clusters with faults in virtual time.",
                discussion: "Runs the separate program \(self.programName). \(self.advice)",
                operands: [
                    OperandDeclaration(
                        "ARGUMENT", required: false, repeated: true, "The arguments of \(self.programName).")
                ],
                examples: ["apus simulate --seed 1", "apus simulate --seeds 1..1000"])
        ) { parsed, _ in try Self.replaceProcess(parsed.operands) }
    }

    /// Turns the options after `simulate` into operands, because only `apus-simulate` knows them. Without that
    /// program, `--help` shows the help of this command. The arguments of other commands are unchanged.
    static func passingOptionsOn(_ arguments: [String]) -> [String] {
        guard arguments.first == self.name else { return arguments }
        let rest = Array(arguments.dropFirst())
        if rest.contains("--help") || rest.contains("-h"), self.findProgram() == nil { return [self.name, "--help"] }
        return [self.name, "--"] + rest
    }

    /// The path of `apus-simulate` beside this program, or else on the PATH.
    private static func findProgram() -> String? {
        var directories: [String] = []
        if let program = BundledFiles.program {
            directories.append(URL(fileURLWithPath: program).deletingLastPathComponent().path)
        }
        if let path = getenv("PATH") {
            directories += String(cString: path).split(separator: ":").map { String($0) }
        }
        return directories.map { "\($0)/\(Self.programName)" }.first { path in
            var status = stat()
            return stat(path, &status) == 0 && (status.st_mode & S_IFMT) == S_IFREG && access(path, X_OK) == 0
        }
    }

    /// Replaces this process, so that signals and the exit status need no forwarding. It returns only by throwing.
    private static func replaceProcess(_ arguments: [String]) throws -> Int32 {
        guard let path = self.findProgram() else {
            throw CommandFailure("\(self.programName) was not found. \(self.advice)")
        }
        let words: [UnsafeMutablePointer<CChar>?] = ([path] + arguments).map { word in word.withCString { strdup($0) } }
        defer { for word in words { free(word) } }
        execv(path, words + [nil])
        let reason = String(cString: strerror(errno))
        throw CommandFailure("cannot run \(path): \(reason)")
    }
}
