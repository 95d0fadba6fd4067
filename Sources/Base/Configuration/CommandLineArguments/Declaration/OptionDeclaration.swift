/// An option of a command: `--config FILE`, `-c FILE`, or a flag without a value.
package struct OptionDeclaration: Hashable, Sendable {
    /// The long name with dashes: `--config`.
    package var name: String
    /// The short name with its dash: `-c`.
    package var short: String?
    /// The name of the value in the help text; nil for a flag.
    package var value: String?
    /// One or two sentences.
    package var help: String
    package var isRequired: Bool
    /// May occur several times.
    package var isRepeated: Bool
    package var completion: Completion
    /// Whether the value may be left out. It is empty then.
    package private(set) var isValueOptional = false

    /// What the shell completes as the value.
    package enum Completion: Hashable, Sendable {
        case nothing
        case files
        case directories
        /// One of these values, in any case; others are rejected.
        case choices([String])
    }

    /// An option with a value.
    package init(
        _ name: String, short: String? = nil, value: String, required: Bool = false, repeated: Bool = false,
        completion: Completion = .nothing, _ help: String
    ) {
        precondition(name.hasPrefix("--"), "an option begins with two dashes")
        self.name = name
        self.short = short
        self.value = value
        self.isRequired = required
        self.isRepeated = repeated
        self.completion = completion
        self.help = help
    }

    /// A flag without a value.
    package static func flag(_ name: String, short: String? = nil, _ help: String) -> OptionDeclaration {
        var option = OptionDeclaration(name, short: short, value: "", help)
        option.value = nil
        return option
    }

    /// The same option with a value that may be left out.
    package var withOptionalValue: OptionDeclaration {
        var option = self
        option.isValueOptional = true
        option.value = self.value.map { "[\($0)]" }
        return option
    }

    /// The unit of a value that is named `MS`, `SECONDS`, `BYTES` or `BYTES_PER_SECOND`.
    var unit: QuantityUnit? { self.value.flatMap { QuantityUnit(valueName: $0) } }

    /// Whether the value may be a password, or a config or URL that contains a password.
    var mayHaveSecret: Bool {
        ["--password", "--secret", "--add-config"].contains(self.name)
            || ["NAME=VALUE", "KEY=VALUE", "CREDENTIAL", "URL", "STORE"].contains(self.value ?? "")
    }

    /// `-c, --config FILE`
    var title: String {
        let names = self.short.map { "\($0), \(self.name)" } ?? "    \(self.name)"
        return self.value.map { "\(names) \($0)" } ?? names
    }
}
