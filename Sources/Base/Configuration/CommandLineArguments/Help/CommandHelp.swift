/// The output of `--help`.
package enum CommandHelp {
    private static let width = 100
    private static let titleWidthMax = 34

    /// The help of `command`. `path` has its names, beginning with the program.
    package static func page(for command: CommandDeclaration, path: [String]) -> String {
        var sections = [self.usage(of: command, path: path), command.summary].map {
            TextWrap.wrap($0, width: self.width)
        }
        if !command.discussion.isEmpty {
            let paragraphs = command.discussion.split(separator: "\n\n").map {
                TextWrap.wrap(String($0), width: self.width)
            }
            sections.append(paragraphs.joined(separator: "\n\n"))
        }
        let nameWidth = command.commands.map(\.name.count).max() ?? 0
        for (task, commands) in command.commandsByTask {
            let title = task.map { "Commands to \($0):" } ?? "Commands:"
            sections.append(self.list(title, commands.map { ($0.name, $0.summary) }, titleWidthMin: nameWidth))
        }
        if !command.operands.isEmpty {
            sections.append(self.list("Arguments:", command.operands.map { ($0.usage, $0.help) }))
        }
        sections.append(self.list("Options:", command.allOptions.map { ($0.title, self.help(of: $0)) }))
        if !command.examples.isEmpty {
            sections.append((["Examples:"] + command.examples.map { "  \($0)" }).joined(separator: "\n"))
        }
        if !command.commands.isEmpty {
            sections.append("'\(path.joined(separator: " ")) COMMAND --help' describes a command.")
        }
        return sections.joined(separator: "\n\n") + "\n"
    }

    static func usage(of command: CommandDeclaration, path: [String]) -> String {
        var words = path
        if !command.commands.isEmpty { words.append("COMMAND") }
        for option in command.options where option.isRequired {
            words.append(option.name)
            if let value = option.value { words.append(value) }
        }
        if command.options.contains(where: { !$0.isRequired }) { words.append("[options]") }
        words += command.operands.map(\.usage)
        return "Usage: " + words.joined(separator: " ")
    }

    static func help(of option: OptionDeclaration) -> String {
        var help = option.help
        if case .choices(let choices) = option.completion { help += " One of \(choices.joined(separator: ", "))." }
        if let unit = option.unit { help += unit.isDuration ? " Also 5s, 2h, 7d." : " Also 64KiB, 10MB." }
        if option.isRequired { help += " Required." }
        if option.isRepeated { help += " May be repeated." }
        return help
    }

    private static func list(_ title: String, _ entries: [(title: String, help: String)], titleWidthMin: Int = 0)
        -> String
    {
        let fitting = entries.map(\.title.count).filter { $0 <= self.titleWidthMax }
        let column = max(fitting.max() ?? 0, titleWidthMin) + 4
        var lines = [title]
        for entry in entries {
            let help = TextWrap.lines(entry.help, width: self.width - column)
            let indent = String(repeating: " ", count: column)
            if entry.title.count > self.titleWidthMax {
                lines.append("  \(entry.title)")
                lines += help.map { indent + $0 }
            } else {
                let padding = String(repeating: " ", count: column - 2 - entry.title.count)
                lines.append("  \(entry.title)\(padding)\(help.first ?? "")")
                lines += help.dropFirst().map { indent + $0 }
            }
        }
        return lines.joined(separator: "\n")
    }
}

/// Wraps text at spaces.
enum TextWrap {
    static func lines(_ text: String, width: Int) -> [String] {
        var lines: [String] = []
        var line = ""
        for word in text.split(whereSeparator: { $0 == " " || $0 == "\n" }) {
            if line.isEmpty {
                line = String(word)
            } else if line.count + 1 + word.count <= width {
                line += " \(word)"
            } else {
                lines.append(line)
                line = String(word)
            }
        }
        if !line.isEmpty { lines.append(line) }
        return lines
    }

    static func wrap(_ text: String, width: Int) -> String {
        self.lines(text, width: width).joined(separator: "\n")
    }
}
