import Commands
import Configuration
import Testing

@Suite("The option --json")
struct JSONOptionTests {
    private static func lacking(_ command: CommandDeclaration, _ path: String) -> [String] {
        let names = command.options.map(\.name)
        let own = names.contains("--bootstrap-server") && !names.contains("--json") ? [path] : []
        return own + command.commands.flatMap { self.lacking($0, "\(path) \($0.name)") }
    }

    @Test("belongs to every command that asks a cluster, except those that carry records")
    func everywhere() {
        #expect(Set(Self.lacking(ApusProgram.declaration, "apus")).isSubset(of: ["apus produce", "apus consume"]))
    }
}
