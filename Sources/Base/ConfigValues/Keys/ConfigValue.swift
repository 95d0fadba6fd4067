import Core

/// The parsed value of a config.
package enum ConfigValue: Hashable, Sendable {
    /// Not set, and without a default.
    case null
    case boolean(Bool)
    /// `INT`, `SHORT` and `LONG`.
    case integer(Int64)
    case double(Double)
    /// `STRING`, `CLASS` and `PASSWORD`.
    case string(String)
    case list([String])

    /// The value as shown by Kafka's tools; nil for null. Secrets are not hidden.
    package var text: String? {
        switch self {
        case .null: nil
        case .boolean(let value): value ? "true" : "false"
        case .integer(let value): String(value)
        case .double(let value): JavaDouble.text(value)
        case .string(let value): value
        case .list(let values): values.joined(separator: ",")
        }
    }

    /// The entries of a list without the whitespace around them. Empty ones are left out.
    package static func entries(_ text: String?) -> [String] {
        (text ?? "").split(separator: ",").map(\.trimmed).filter { !$0.isEmpty }
    }

    /// The value as shown in Kafka's error messages: lists have brackets.
    package var textInMessage: String {
        guard case .list(let values) = self else { return self.text ?? "null" }
        return "[" + values.joined(separator: ", ") + "]"
    }
}

/// An invalid value of a config.
package struct ConfigValueError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Kafka's message with the config, the value (unless it is secret) and the expected value.
    package var message: String

    /// The invalid part of a value that has several parts.
    package var detail: String?

    package init(_ message: String, detail: String? = nil) {
        self.message = message
        self.detail = detail
    }

    static func invalid(
        _ value: String, for name: String, _ reason: String, detail: String? = nil
    ) -> ConfigValueError {
        ConfigValueError("Invalid value \(value) for configuration \(name): \(reason)", detail: detail)
    }

    package var description: String { self.message }
}
