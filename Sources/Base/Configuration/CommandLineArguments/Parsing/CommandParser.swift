import Core

/// Parses the arguments of a program.
package struct CommandParser: Sendable {
    package let program: CommandDeclaration
    private let counterparts: Counterparts

    /// The result of parsing.
    package enum Outcome: Hashable, Sendable {
        case run(ParsedCommand)
        /// Print this text and exit successfully.
        case show(String)
    }

    package init(_ program: CommandDeclaration, counterparts: Counterparts = Counterparts()) {
        self.program = program
        self.counterparts = counterparts
    }

    /// Parses `arguments`, which do not include the program's name.
    ///
    /// - Throws: `CommandLineError` with a message for the user.
    package func parse(_ arguments: [String]) throws(CommandLineError) -> Outcome {
        var rest = arguments[...]
        var path: [String] = []
        var command = self.program
        while !command.commands.isEmpty, let index = self.indexOfSubcommand(in: rest, of: command, path: path) {
            var name = rest.remove(at: index)
            if case .command(let own)? = self.counterparts[name, at: path] { name = own }
            guard let next = command.commands.first(where: { $0.name == name }) else {
                throw self.refusal(of: name, path: path) ?? self.unknownCommand(name, below: command, path: path)
            }
            path.append(name)
            command = next
        }
        var parsed = ParsedCommand(program: self.program.name, path: path)
        if try self.read(rest, command, into: &parsed) {
            return .show(CommandHelp.page(for: command, path: [self.program.name] + path))
        }
        if !command.commands.isEmpty, !command.options.contains(where: { parsed.isGiven($0.name) }) {
            let names = command.commands.map(\.name).joined(separator: ", ")
            throw CommandLineError(.missingCommand, self.names(path), "expected a command: \(names)")
        }
        try self.check(parsed, command)
        return .run(parsed)
    }

    /// The argument that selects a subcommand. Other programs take it as a flag anywhere, or after options with values.
    private func indexOfSubcommand(
        in arguments: ArraySlice<String>, of command: CommandDeclaration, path: [String]
    ) -> Int? {
        guard let first = arguments.first else { return nil }
        guard first.hasPrefix("-") else { return arguments.startIndex }
        guard !path.isEmpty, command.options.isEmpty else { return nil }
        let flag = arguments.firstIndex { argument in
            guard argument.hasPrefix("--"), case .command? = self.counterparts[argument, at: path] else { return false }
            return true
        }
        if let flag { return flag }
        var index = arguments.startIndex
        while index < arguments.endIndex, arguments[index].hasPrefix("-") {
            let isHelp = ["-h", "--help"].contains(arguments[index])
            if isHelp || self.refusal(of: arguments[index], path: path) != nil { return nil }
            index += arguments[index].contains("=") ? 1 : 2
        }
        guard index < arguments.endIndex else { return nil }
        let word = arguments[index]
        return command.commands.contains { $0.name == word } || self.counterparts[word, at: path] != nil ? index : nil
    }

    private func option(named name: String, of command: CommandDeclaration, path: [String]) -> OptionDeclaration? {
        if let declared = command.allOptions.first(where: { $0.name == name || $0.short == name }) { return declared }
        guard case .option(let own)? = self.counterparts[name, at: path] else { return nil }
        return command.options.first { $0.name == own }
    }

    private func refusal(of name: String, path: [String]) -> CommandLineError? {
        guard case .advice(let advice)? = self.counterparts[name, at: path] else { return nil }
        let code: CommandLineError.Code = name.hasPrefix("-") ? .unknownOption : .unknownCommand
        return CommandLineError(code, self.names(path), "\(name) is not supported: \(advice)")
    }

    /// Returns true if `--help` was found.
    private func read(
        _ arguments: ArraySlice<String>, _ command: CommandDeclaration, into parsed: inout ParsedCommand
    ) throws(CommandLineError) -> Bool {
        var rest = arguments
        var optionsEnded = false
        while let argument = rest.popFirst() {
            if optionsEnded || !argument.hasPrefix("-") || argument == "-" {
                try self.add(operand: argument, command, to: &parsed)
            } else if argument == "--" {
                optionsEnded = true
            } else {
                let sides = argument.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                let name = String(sides[0])
                guard let option = self.option(named: name, of: command, path: parsed.path) else {
                    throw self.unknownOption(name, among: arguments, command, path: parsed.path)
                }
                if option == CommandDeclaration.helpOption { return true }
                let attached = sides.count == 2 ? String(sides[1]) : nil
                try self.add(option, attached: attached, rest: &rest, to: &parsed)
            }
        }
        return false
    }

    private func add(
        _ option: OptionDeclaration, attached: String?, rest: inout ArraySlice<String>, to parsed: inout ParsedCommand
    ) throws(CommandLineError) {
        let names = self.names(parsed.path)
        if parsed.isGiven(option.name), !option.isRepeated {
            throw CommandLineError(.repeatedOption, names, "\(option.name) is given twice")
        }
        guard let valueName = option.value else {
            if attached != nil {
                throw CommandLineError(.unexpectedValue, names, "\(option.name) does not take a value")
            }
            parsed.add(flag: option.name)
            return
        }
        let isLeftOut = option.isValueOptional && rest.first?.hasPrefix("-") != false
        guard var value = attached ?? (isLeftOut ? "" : rest.popFirst()) else {
            throw CommandLineError(.missingValue, names, "\(option.name) requires a value: \(valueName)")
        }
        if case .choices(let choices) = option.completion, !choices.contains(value) {
            guard let choice = choices.first(where: { $0.lowercased() == value.lowercased() }) else {
                throw CommandLineError(
                    .invalidValue, names, "\(option.name) \(value): expected one of \(choices.joined(separator: ", "))")
            }
            value = choice
        }
        parsed.add(value, to: option)
    }

    private func add(
        operand: String, _ command: CommandDeclaration, to parsed: inout ParsedCommand
    ) throws(CommandLineError) {
        let count = parsed.operands.count
        let takesMore = count < command.operands.count || command.operands.last?.isRepeated == true
        guard takesMore else {
            // The shell may have split a secret from its option.
            let place = parsed.secretOptions.last.map { "after \($0); put a value with spaces in quotes" }
            let shown = place ?? "'\(operand.quotable)'"
            throw CommandLineError(.unexpectedOperand, self.names(parsed.path), "unexpected argument \(shown)")
        }
        parsed.add(operand: operand)
    }

    private func check(_ parsed: ParsedCommand, _ command: CommandDeclaration) throws(CommandLineError) {
        let names = self.names(parsed.path)
        for option in command.options where option.isRequired && !parsed.isGiven(option.name) {
            throw CommandLineError(.missingOption, names, "\(option.name) \(option.value ?? "") is required")
        }
        for group in command.exclusive {
            let given = group.filter(parsed.isGiven)
            if given.count > 1 {
                let list = given.joined(separator: " and ")
                throw CommandLineError(.exclusiveOptions, names, "\(list) cannot be combined")
            }
        }
        let required = command.operands.filter(\.isRequired)
        if parsed.operands.count < required.count {
            throw CommandLineError(.missingOperand, names, "\(required[parsed.operands.count].name) is required")
        }
    }

    private func unknownCommand(_ name: String, below command: CommandDeclaration, path: [String]) -> CommandLineError {
        let known = command.commands.map(\.name)
        let hint = NearestName.of(name, among: known).map { "did you mean '\($0)'?" }
        return CommandLineError(
            .unknownCommand, self.names(path),
            "'\(name.quotable)' is not a command; \(hint ?? "expected one of \(known.joined(separator: ", "))")")
    }

    private func unknownOption(
        _ name: String, among arguments: ArraySlice<String>, _ command: CommandDeclaration, path: [String]
    ) -> CommandLineError {
        // Without a subcommand no option is known, and a later one may be the other program's name of the subcommand.
        let suspects = command.commands.isEmpty ? [name] : [name] + arguments.filter { $0.hasPrefix("--") }
        if let refusal = suspects.lazy.compactMap({ self.refusal(of: $0, path: path) }).first { return refusal }
        let hint = NearestName.of(name, among: command.allOptions.map(\.name)).map { "; did you mean \($0)?" } ?? ""
        return CommandLineError(.unknownOption, self.names(path), "\(name.quotable) is not a known option\(hint)")
    }

    private func names(_ path: [String]) -> [String] { [self.program.name] + path }
}

/// An invalid command line. Equality compares only the code.
package struct CommandLineError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        case unknownCommand
        case missingCommand
        case unknownOption
        case missingOption
        case repeatedOption
        case exclusiveOptions
        case missingValue
        case unexpectedValue
        case invalidValue
        case missingOperand
        case unexpectedOperand
    }

    package var code: Code
    /// One line with the command, the error and a hint to its help.
    package var message: String

    init(_ code: Code, _ command: [String], _ message: String) {
        let name = command.joined(separator: " ")
        self.code = code
        self.message = "\(name): \(message); see '\(name) --help'"
    }

    /// The error for an operand that `command` requires with the given options.
    package init(missingOperand name: String, of command: [String]) {
        self.init(.missingOperand, command, "\(name) is required")
    }

    package static func == (lhs: CommandLineError, rhs: CommandLineError) -> Bool { lhs.code == rhs.code }

    package var description: String { self.message }
}
