package import Configuration

/// A command with its declaration, and its implementation or its subcommands.
package struct Command: Sendable {
    package private(set) var declaration: CommandDeclaration
    private let body: Body

    private enum Body {
        case run(@Sendable (ParsedCommand, Terminal) throws -> Int32)
        case subcommands([Command])
    }

    /// - Parameter run: runs the command and returns the exit status.
    package init(
        _ declaration: CommandDeclaration, run: @escaping @Sendable (ParsedCommand, Terminal) throws -> Int32
    ) {
        self.declaration = declaration
        self.body = .run(run)
    }

    /// Creates a command that groups `subcommands`, and adds their declarations to its own.
    package init(_ declaration: CommandDeclaration, subcommands: [Command]) {
        self.declaration = declaration
        self.body = .subcommands(subcommands)
        self.declaration.commands = subcommands.map(\.declaration)
    }

    /// Runs the command that `path` names, beginning among `commands`. Returns the exit status.
    static func run(
        _ path: ArraySlice<String>, among commands: [Command], _ parsed: ParsedCommand, _ terminal: Terminal
    ) throws -> Int32 {
        guard let command = commands.first(where: { $0.declaration.name == path.first }) else {
            preconditionFailure("the parser accepts only declared commands")
        }
        switch command.body {
        case .run(let run): return try run(parsed, terminal)
        case .subcommands(let subcommands): return try Self.run(path.dropFirst(), among: subcommands, parsed, terminal)
        }
    }
}
