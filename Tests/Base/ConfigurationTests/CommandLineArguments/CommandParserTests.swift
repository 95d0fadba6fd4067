import Configuration
import Testing

@Suite("Command lines")
struct CommandParserTests {
    @Test("options are parsed with their values in both forms, and operands by position")
    func options() throws {
        let parsed = try Self.run([
            "storage", "format", "-t", "ID", "--config=a=b", "--force", "--add", "x", "--add", "y",
        ])
        #expect(parsed.path == ["storage", "format"])
        #expect(parsed.value("--cluster-id") == "ID")
        #expect(parsed.required("--config") == "a=b")
        #expect(parsed.has("--force"))
        #expect(parsed.values("--add") == ["x", "y"])
        #expect(parsed.operands.isEmpty)
        let dump = try Self.run(["dump", "one", "--", "--two", "-"])
        #expect(dump.operands == ["one", "--two", "-"])
    }

    @Test(
        "errors have one line",
        arguments: [
            ([], "apus: expected a command: storage, dump; see 'apus --help'"),
            (["storag"], "apus: 'storag' is not a command; did you mean 'storage'?; see 'apus --help'"),
            (["zzz"], "apus: 'zzz' is not a command; expected one of storage, dump; see 'apus --help'"),
            (["storage"], "apus storage: expected a command: format; see 'apus storage --help'"),
            (
                ["storage", "format", "--confg", "x"],
                "apus storage format: --confg is not a known option; did you mean --config?; see 'apus storage format --help'"
            ),
            (
                ["storage", "format"],
                "apus storage format: --config FILE is required; see 'apus storage format --help'"
            ),
            (
                ["storage", "format", "-c"],
                "apus storage format: --config requires a value: FILE; see 'apus storage format --help'"
            ),
            (
                ["storage", "format", "-c", "a", "-c", "b"],
                "apus storage format: --config is given twice; see 'apus storage format --help'"
            ),
            (
                ["storage", "format", "-c", "a", "--force=1"],
                "apus storage format: --force does not take a value; see 'apus storage format --help'"
            ),
            (
                ["storage", "format", "-c", "a", "b"],
                "apus storage format: unexpected argument 'b'; see 'apus storage format --help'"
            ),
            (
                ["storage", "format", "-c", "a", "--as", "z"],
                "apus storage format: --as z: expected one of x, y; see 'apus storage format --help'"
            ),
            (
                ["storage", "format", "-c", "a", "--force", "--as", "x"],
                "apus storage format: --force and --as cannot be combined; see 'apus storage format --help'"
            ),
            (["dump"], "apus dump: FILE is required; see 'apus dump --help'"),
        ])
    func errors(arguments: [String], message: String) {
        do {
            _ = try CommandParser(Self.program).parse(arguments)
            Issue.record("accepted \(arguments)")
        } catch {
            #expect(error.message == message)
        }
    }

    @Test("a number is validated when it is requested")
    func integer() throws {
        let parsed = try Self.run(["storage", "format", "-c", "a", "--add", "-1"])
        #expect(throws: CommandLineError.self) { try parsed.integer("--add") }
        #expect(try parsed.integer("--add", least: -1) == -1)
        #expect(throws: CommandLineError.self) { try parsed.integer("--add", least: -9, most: -2) }
        #expect(try parsed.integer("--cluster-id") == nil)
    }

    @Test("help contains usage, options and examples, regardless of other arguments")
    func help() throws {
        let outcome = try CommandParser(Self.program).parse(["storage", "format", "--force", "-h", "--nonsense"])
        #expect(
            outcome
                == .show(
                    """
                    Usage: apus storage format --config FILE [options]

                    Prepare directories.

                    Options:
                      -t, --cluster-id ID  The cluster.
                      -c, --config FILE    The configuration. Required.
                          --force          Do it again.
                          --add SPEC       More. May be repeated.
                          --as KIND        The kind. One of x, y.
                      -h, --help           Show this help.

                    Examples:
                      apus storage format -t ID -c FILE

                    """))
    }

    static let program = CommandDeclaration(
        "apus", "A log.",
        commands: [
            CommandDeclaration(
                "storage", "Directories.",
                commands: [
                    CommandDeclaration(
                        "format", "Prepare directories.",
                        options: [
                            OptionDeclaration("--cluster-id", short: "-t", value: "ID", "The cluster."),
                            OptionDeclaration(
                                "--config", short: "-c", value: "FILE", required: true, completion: .files,
                                "The configuration."),
                            .flag("--force", "Do it again."),
                            OptionDeclaration("--add", value: "SPEC", repeated: true, "More."),
                            OptionDeclaration("--as", value: "KIND", completion: .choices(["x", "y"]), "The kind."),
                        ],
                        exclusive: [["--force", "--as"]], examples: ["apus storage format -t ID -c FILE"])
                ]),
            CommandDeclaration(
                "dump", "Show files.",
                operands: [OperandDeclaration("FILE", repeated: true, completion: .files, "Files.")]),
        ])

    static func run(_ arguments: [String]) throws -> ParsedCommand {
        guard case .run(let parsed) = try CommandParser(Self.program).parse(arguments) else {
            throw TestFailure(text: "help was shown")
        }
        return parsed
    }
}

struct TestFailure: Error {
    var text: String
}
