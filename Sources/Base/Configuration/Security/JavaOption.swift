/// The system properties in the options of Java: `-Dname=value`.
package enum JavaOption {
    /// The variables from which the Java of a Kafka node takes options. Later ones take precedence.
    private static let variables = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_OPTS", "_JAVA_OPTIONS"]

    /// All options that an environment has for Java.
    package static func options(environment: (_ variable: String) -> String?) -> String {
        Self.variables.compactMap(environment).joined(separator: " ")
    }

    /// The value of the last option for this property; nil if there is none.
    package static func value(of property: String, in options: String) -> String? {
        let name = "-D\(property)"
        return Self.words(of: options).last { $0 == name || $0.hasPrefix("\(name)=") }
            .map { String($0.dropFirst(name.count + 1)) }
    }

    /// Splits at white space outside of quotes, and removes each pair of quotes.
    private static func words(of options: String) -> [String] {
        var words = [""]
        var rest = Substring(options)
        while let character = rest.popFirst() {
            if character.isWhitespace {
                words.append("")
            } else if character == "\"" || character == "'", let end = rest.firstIndex(of: character) {
                words[words.count - 1] += rest[..<end]
                rest = rest[end...].dropFirst()
            } else {
                words[words.count - 1].append(character)
            }
        }
        return words
    }
}
