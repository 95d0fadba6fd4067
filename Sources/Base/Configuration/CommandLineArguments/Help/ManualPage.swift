import Core

/// A page of section 1 of the manual, in the notation of man(7). It has the same text as `--help`.
package struct ManualPage: Hashable, Sendable {
    /// Such as `apus-topics.1`.
    package let fileName: String
    package let text: String

    /// A page for `program`, and one for each of its commands, which includes the command's subcommands.
    package static func pages(of program: CommandDeclaration, version: String) -> [ManualPage] {
        let source = "\(program.name) \(version)"
        var overview = self.beginning(of: program, path: [program.name], source: source)
        overview.append(".SH COMMANDS")
        for (task, commands) in program.commandsByTask {
            if let task { overview.append(".SS To \(self.escaped(task))") }
            for command in commands {
                overview += [".TP", self.reference(to: "\(program.name)-\(command.name)"), self.line(command.summary)]
            }
        }
        overview += [".SH EXIT STATUS", "0 for success, 1 for a failure, 2 for invalid arguments."]
        return [ManualPage(name: program.name, lines: overview)]
            + program.commands.map { self.page(of: $0, program: program.name, source: source) }
    }

    private init(name: String, lines: [String]) {
        self.fileName = "\(name).1"
        self.text = lines.joined(separator: "\n") + "\n"
    }

    private static func page(of command: CommandDeclaration, program: String, source: String) -> ManualPage {
        var lines = self.beginning(of: command, path: [program, command.name], source: source)
        if !command.commands.isEmpty { lines.append(".SH COMMANDS") }
        for (names, subcommand) in command.tree.dropFirst() {
            let path = [program, command.name] + names
            lines += [".SS \(self.escaped(path.joined(separator: " ")))", self.synopsis(of: subcommand, path: path)]
            lines += [".PP"] + self.description(of: subcommand) + self.arguments(of: subcommand, subcommand.options)
            if !subcommand.examples.isEmpty { lines += [".PP", "Examples:", ".PP"] + self.examples(of: subcommand) }
        }
        lines += [".SH SEE ALSO", self.reference(to: program)]
        return ManualPage(name: "\(program)-\(command.name)", lines: lines)
    }

    private static func beginning(of command: CommandDeclaration, path: [String], source: String) -> [String] {
        let name = self.escaped(path.joined(separator: "-"))
        var lines = [
            ".TH \(name.uppercased()) 1 \"\" \"\(source)\"",
            // Names of options and configs are not hyphenated, and are too long for justified lines.
            ".nh", ".ad l",
            ".SH NAME", "\(name) \\- \(self.escaped(command.summary))",
            ".SH SYNOPSIS", self.synopsis(of: command, path: path), ".SH DESCRIPTION",
        ]
        lines += self.description(of: command) + [".SH OPTIONS"] + self.arguments(of: command, command.allOptions)
        if !command.examples.isEmpty { lines += [".SH EXAMPLES"] + self.examples(of: command) }
        return lines
    }

    private static func synopsis(of command: CommandDeclaration, path: [String]) -> String {
        "\\fB\(self.escaped(CommandHelp.usage(of: command, path: path).trimmingPrefix("Usage: ")))\\fR"
    }

    private static func description(of command: CommandDeclaration) -> [String] {
        [self.line(command.summary)] + command.discussion.split(separator: "\n\n").flatMap { [".PP", self.line($0)] }
    }

    private static func arguments(of command: CommandDeclaration, _ options: [OptionDeclaration]) -> [String] {
        let entries =
            command.operands.map { ($0.usage, $0.help) }
            + options.map { (String($0.title.drop { $0 == " " }), CommandHelp.help(of: $0)) }
        return entries.flatMap { title, help in [".TP", "\\fB\(self.escaped(title))\\fR", self.line(help)] }
    }

    private static func examples(of command: CommandDeclaration) -> [String] {
        [".EX"] + command.examples.map { self.line($0) } + [".EE"]
    }

    private static func reference(to page: String) -> String { ".BR \(self.escaped(page)) (1)" }

    /// A line of text. One that begins with a period would be a request.
    private static func line(_ text: some StringProtocol) -> String {
        (text.hasPrefix(".") ? "\\&" : "") + self.escaped(text)
    }

    /// Keeps the characters that roff would interpret or replace by typographic ones, so that commands can be copied.
    private static func escaped(_ text: some StringProtocol) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\\": result += "\\e"
            case "-": result += "\\-"
            case "'": result += "\\(aq"
            case "\"": result += "\\(dq"
            case "`": result += "\\(ga"
            case "^": result += "\\(ha"
            case "~": result += "\\(ti"
            case "\n": result += " "
            case _ where scalar.isASCII: result.unicodeScalars.append(scalar)
            default: result += "\\[u\(scalar.value.padded(to: 4, radix: 16).uppercased())]"
            }
        }
        return result
    }
}
