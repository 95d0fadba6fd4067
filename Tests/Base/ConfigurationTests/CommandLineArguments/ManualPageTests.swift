import Configuration
import Testing

@Suite("Manual pages")
struct ManualPageTests {
    private static let program = CommandDeclaration(
        "tool", "A tool.",
        commands: [
            CommandDeclaration(
                "log-dirs", "Directories.",
                commands: [
                    CommandDeclaration(
                        "move", "Move one.", discussion: ".local is 'here'.\n\nIt takes 5 µs, or \\n.",
                        options: [OptionDeclaration("--to", value: "DIR", required: true, "The target.")],
                        operands: [OperandDeclaration("NAME", "The log.")],
                        examples: ["tool log-dirs move --to ~ a"])
                ])
        ])

    @Test("the program and each of its commands have a page")
    func names() {
        let pages = ManualPage.pages(of: Self.program, version: "1.2")
        #expect(pages.map(\.fileName) == ["tool.1", "tool-log-dirs.1"])
        #expect(pages[0].text.contains(".TP\n.BR tool\\-log\\-dirs (1)\nDirectories.\n"))
    }

    @Test("the overview and the help have a heading for each task")
    func tasks() {
        let commands = [("up", "run"), ("down", "run"), ("inspect", "watch")].map { name, task in
            var command = CommandDeclaration(name, "Does it.")
            command.task = task
            return command
        }
        let program = CommandDeclaration("tool", "A tool.", commands: commands)
        let expected = """
            Commands to run:
              up       Does it.
              down     Does it.

            Commands to watch:
              inspect  Does it.

            Options:
            """
        #expect(CommandHelp.page(for: program, path: ["tool"]).contains(expected))
        let overview = ManualPage.pages(of: program, version: "1.2")[0].text
        #expect(overview.split(separator: "\n").filter { $0.hasPrefix(".SS") } == [".SS To run", ".SS To watch"])
    }

    @Test("a page includes the subcommands, and their text stays text")
    func text() {
        let expected = #"""
            .TH TOOL\-LOG\-DIRS 1 "" "tool 1.2"
            .nh
            .ad l
            .SH NAME
            tool\-log\-dirs \- Directories.
            .SH SYNOPSIS
            \fBtool log\-dirs COMMAND\fR
            .SH DESCRIPTION
            Directories.
            .SH OPTIONS
            .TP
            \fB\-h, \-\-help\fR
            Show this help.
            .SH COMMANDS
            .SS tool log\-dirs move
            \fBtool log\-dirs move \-\-to DIR NAME\fR
            .PP
            Move one.
            .PP
            \&.local is \(aqhere\(aq.
            .PP
            It takes 5 \[u00B5]s, or \en.
            .TP
            \fBNAME\fR
            The log.
            .TP
            \fB\-\-to DIR\fR
            The target. Required.
            .PP
            Examples:
            .PP
            .EX
            tool log\-dirs move \-\-to \(ti a
            .EE
            .SH SEE ALSO
            .BR tool (1)

            """#
        #expect(ManualPage.pages(of: Self.program, version: "1.2")[1].text == expected)
    }
}
