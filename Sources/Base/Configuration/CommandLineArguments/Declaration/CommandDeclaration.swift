/// A command with its subcommands.
package struct CommandDeclaration: Hashable, Sendable {
    package var name: String
    /// One line for the list of commands.
    package var summary: String
    /// Details in paragraphs; empty if the summary is enough.
    package var discussion: String
    package var options: [OptionDeclaration]
    /// Groups of options that exclude each other.
    package var exclusive: [[String]]
    package var operands: [OperandDeclaration]
    package var commands: [CommandDeclaration]
    /// Complete command lines.
    package var examples: [String]
    /// What the command is for, such as "run nodes". A list of commands has a heading for each task.
    package var task: String?

    package init(
        _ name: String, _ summary: String, discussion: String = "", options: [OptionDeclaration] = [],
        exclusive: [[String]] = [], operands: [OperandDeclaration] = [], commands: [CommandDeclaration] = [],
        examples: [String] = []
    ) {
        precondition(commands.isEmpty || operands.isEmpty, "\(name) has subcommands and operands")
        self.name = name
        self.summary = summary
        self.discussion = discussion
        self.options = options
        self.exclusive = exclusive
        self.operands = operands
        self.commands = commands
        self.examples = examples
    }

    /// Every command has this option.
    static let helpOption = OptionDeclaration.flag("--help", short: "-h", "Show this help.")

    /// The options including `--help`.
    var allOptions: [OptionDeclaration] { self.options + [Self.helpOption] }

    /// The subcommands in their order, divided where the task changes.
    var commandsByTask: [(task: String?, commands: [CommandDeclaration])] {
        var groups: [(task: String?, commands: [CommandDeclaration])] = []
        for command in self.commands {
            if groups.isEmpty || groups.last?.task != command.task { groups.append((command.task, [])) }
            groups[groups.count - 1].commands.append(command)
        }
        return groups
    }

    /// The subcommand at `path`.
    func command(at path: [String]) -> CommandDeclaration? {
        var command = self
        for name in path {
            guard let next = command.commands.first(where: { $0.name == name }) else { return nil }
            command = next
        }
        return command
    }
}

/// A positional argument.
package struct OperandDeclaration: Hashable, Sendable {
    /// The name in the help text, such as `FILE`.
    package var name: String
    package var help: String
    package var isRequired: Bool
    /// Takes all remaining arguments.
    package var isRepeated: Bool
    package var completion: OptionDeclaration.Completion

    package init(
        _ name: String, required: Bool = true, repeated: Bool = false,
        completion: OptionDeclaration.Completion = .nothing, _ help: String
    ) {
        self.name = name
        self.isRequired = required
        self.isRepeated = repeated
        self.completion = completion
        self.help = help
    }

    /// `FILE`, `[FILE]`, `FILE...`
    var usage: String {
        let name = self.isRepeated ? "\(self.name)..." : self.name
        return self.isRequired ? name : "[\(name)]"
    }
}
