package import Core

/// A parsed command line.
package struct ParsedCommand: Hashable, Sendable {
    /// The names of the subcommands, such as `["storage", "format"]`.
    package var path: [String]
    private let program: String
    private var values: [String: [String]] = [:]
    private var units: [String: QuantityUnit] = [:]
    private var flags: Set<String> = []
    /// The given options whose values no error may quote.
    private(set) var secretOptions: [String] = []
    /// The positional arguments.
    package private(set) var operands: [String] = []

    init(program: String, path: [String]) {
        self.program = program
        self.path = path
    }

    /// The value of an option, or the last value if it was repeated.
    package func value(_ option: String) -> String? { self.values[option]?.last }

    /// All values of a repeated option in order.
    package func values(_ option: String) -> [String] { self.values[option] ?? [] }

    /// Whether the flag was given.
    package func has(_ flag: String) -> Bool { self.flags.contains(flag) }

    /// The value of a required option.
    package func required(_ option: String) -> String {
        guard let value = self.value(option) else { preconditionFailure("\(option) is not declared as required") }
        return value
    }

    /// The value of an option as an integer from `least` to `most`. If the option has a unit, the value may be a
    /// duration or a size such as `7d` or `10MB`, and is converted to that unit.
    ///
    /// - Throws: `CommandLineError` if it is something else.
    package func integer(_ option: String, least: Int = 0, most: Int = .max) throws(CommandLineError) -> Int? {
        guard let text = self.value(option) else { return nil }
        var number = Int(text)
        let unit = self.units[option]
        if let unit {
            do {
                number = Int(try unit.count(in: text))
            } catch {
                throw self.invalid(option, unit.expectation(after: error))
            }
        }
        guard let number, number >= least, number <= most else {
            let range = most == .max ? "of at least \(least)" : "from \(least) to \(most)"
            throw self.invalid(option, "an integer \(range)" + (unit.map { " (\($0.name))" } ?? ""))
        }
        return number
    }

    /// The value of an option whose unit is a duration, exact to the millisecond.
    ///
    /// - Throws: `CommandLineError` if it is something else, less than `least`, or more than an `Interval` holds.
    package func interval(_ option: String, least: Interval = .milliseconds(1)) throws(CommandLineError) -> Interval? {
        guard let text = self.value(option) else { return nil }
        guard let unit = self.units[option], unit.isDuration else { preconditionFailure("\(option) is not a duration") }
        let milliseconds: Int128
        do {
            milliseconds = try unit.smallestUnits(in: text)
        } catch {
            throw self.invalid(option, (error == .fractional ? .milliseconds : unit).expectation(after: error))
        }
        guard milliseconds <= Int64.max / 1_000_000 else { throw self.invalid(option, "less than 292 years") }
        guard milliseconds >= least.milliseconds else { throw self.invalid(option, "at least \(least.milliseconds)ms") }
        return .milliseconds(Int64(milliseconds))
    }

    /// Creates the error for options or arguments that are missing or do not fit together.
    package func misuse(_ message: String) -> CommandLineError {
        CommandLineError(.invalidValue, [self.program] + self.path, message)
    }

    /// Creates the error for an invalid value. The message ends with `expected`.
    package func invalid(_ option: String, _ expected: String) -> CommandLineError {
        let shown = self.secretOptions.contains(option) ? option : "\(option) \(self.value(option) ?? "")"
        return self.misuse("\(shown): expected \(expected)")
    }

    mutating func add(_ value: String, to option: OptionDeclaration) {
        self.values[option.name, default: []].append(value)
        self.units[option.name] = option.unit
        if option.mayHaveSecret { self.secretOptions.append(option.name) }
    }

    mutating func add(flag: String) {
        self.flags.insert(flag)
    }

    mutating func add(operand: String) {
        self.operands.append(operand)
    }

    /// Whether the option was given, with a value or as a flag.
    package func isGiven(_ option: String) -> Bool {
        self.flags.contains(option) || self.values[option] != nil
    }
}
