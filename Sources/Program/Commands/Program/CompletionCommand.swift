import Configuration

/// `apus completion`: prints the completion scripts for shells.
enum CompletionCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "completion", "Print the completion script for a shell.",
                examples: [
                    "source <(apus completion bash)", "apus completion zsh > ~/.zfunc/_apus",
                ]),
            subcommands: ShellCompletion.allCases.map { shell in
                Command(CommandDeclaration(shell.rawValue, "The script for \(shell).")) { _, terminal in
                    terminal.write(shell.script(for: ApusProgram.declaration))
                    return 0
                }
            })
    }
}
