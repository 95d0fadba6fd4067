/// A JAAS login module: a Java class name with options, which may include passwords.
///
/// The syntax is `class flag key=value ... ;` with the flag `required`, `requisite`, `sufficient` or `optional`. The
/// flag has no effect if there is only one module. Source: Kafka 4.3's `sasl.jaas.config`.
package struct LoginModule: Hashable, Sendable, CustomStringConvertible {
    package var className: String
    package var options: [String: String]

    private static let flags: Set<String> = ["required", "requisite", "sufficient", "optional"]

    /// Parses the value of `sasl.jaas.config`, which has exactly one module. Error messages never contain values.
    package init(_ text: String) throws(ConfigurationError) {
        var scanner = LoginScanner(text)
        var modules: [LoginModule] = []
        while let module = try LoginModule(&scanner, first: scanner.next(), end: .end) { modules.append(module) }
        guard let module = modules.first else { throw Self.malformed("Login module not specified in JAAS config") }
        guard modules.count == 1 else {
            throw Self.malformed("JAAS config property contains \(modules.count) login modules, should be 1 module")
        }
        self = module
    }

    /// Parses a module that begins with `first`. Returns nil if `first` is `end`.
    init?(_ scanner: inout LoginScanner, first: LoginScanner.Token, end: LoginScanner.Token) throws(ConfigurationError)
    {
        if first == end { return nil }
        guard case .text(let className) = first else {
            throw Self.malformed("Login module not specified in JAAS config")
        }
        guard case .text(let flag) = scanner.next() else {
            throw Self.malformed("Login module control flag not specified in JAAS config")
        }
        guard Self.flags.contains(flag.lowercased()) else {
            throw Self.malformed("Invalid login module control flag in JAAS config")
        }
        self.className = className
        self.options = [:]
        while true {
            let token = scanner.next()
            if token == .symbol(";") { return }
            guard case .text(let key) = token else {
                throw Self.malformed("JAAS config entry not terminated by semi-colon")
            }
            guard scanner.next() == .symbol("="), case .text(let value) = scanner.next() else {
                // After a misplaced quote, the key is a part of a password.
                throw Self.malformed(
                    "Value not specified for option \(self.options.count + 1) in JAAS config; quote values that begin "
                        + "with a digit or contain other characters than letters, digits, '.', '-' and '_'")
            }
            self.options[key] = value
        }
    }

    private static func malformed(_ reason: String) -> ConfigurationError { ConfigurationError(.invalidValue, reason) }

    /// Only the class, because options may be secret.
    package var description: String { self.className }

    /// The users of PLAIN, from options of the form `user_NAME="password"`.
    package var users: [String: String] {
        var users: [String: String] = [:]
        for (key, value) in self.options where key.hasPrefix("user_") { users[String(key.dropFirst(5))] = value }
        return users
    }

    /// The first component of the servers' Kerberos principals: the option `serviceName`, or `configured`, the value of
    /// `sasl.kerberos.service.name`.
    package func kerberosServiceName(configured: String?) throws(ConfigurationError) -> String {
        let names = [self.options["serviceName"], configured].compactMap { $0 }.filter { !$0.isEmpty }
        guard let name = names.first else {
            throw ConfigurationError(
                .missingKey, "No serviceName defined in either JAAS or Kafka config; for example serviceName=\"kafka\"")
        }
        guard names.allSatisfy({ $0 == name }) else {
            throw ConfigurationError(.conflict, "Conflicting serviceName values found in JAAS and Kafka configs")
        }
        return name
    }
}

/// A JAAS file, which the Java option `java.security.auth.login.config` names. It has sections with login modules.
package struct LoginFile: Hashable, Sendable {
    package var sections: [String: [LoginModule]] = [:]

    /// No sections.
    package init() {}

    /// The path of the file that the options of Java name; nil if there is none.
    package static func path(in javaOptions: String) -> String? {
        guard var path = JavaOption.value(of: "java.security.auth.login.config", in: javaOptions)?[...] else {
            return nil
        }
        // A second equals sign tells Java to read no other file. The value may be a URL.
        for prefix in ["=", "file://", "file:"] where path.hasPrefix(prefix) { path = path.dropFirst(prefix.count) }
        return String(path)
    }

    /// Parses a file. Java reads it as UTF-8, and replaces `${name}` in values by the system property of that name.
    package init(bytes: [UInt8], javaOptions: String) throws(ConfigurationError) {
        try FileText.requireNoZeros(bytes, file: "the JAAS file")
        // As in Java, a comment may have bytes that are not UTF-8. In an option they would change a password.
        try self.init(String(decoding: FileText.withoutMarks(bytes), as: UTF8.self))
        let options = self.sections.values.joined().flatMap(\.options)
        guard !options.contains(where: { ($0.key + $0.value).unicodeScalars.contains("\u{FFFD}") }) else {
            throw ConfigurationError(.unreadableFile, "the JAAS file is not UTF-8 text; save it as UTF-8")
        }
        self.sections = self.sections.mapValues { modules in
            modules.map { module in
                var expanded = module
                expanded.options = module.options.mapValues { Self.expanded($0, javaOptions) }
                return expanded
            }
        }
    }

    private static func expanded(_ value: String, _ javaOptions: String) -> String {
        var (result, rest) = ("", value[...])
        while let start = rest.firstRange(of: "${"), let end = rest[start.upperBound...].firstIndex(of: "}") {
            let property = JavaOption.value(of: String(rest[start.upperBound..<end]), in: javaOptions)
            result += property.map { rest[..<start.lowerBound] + $0 } ?? String(rest[...end])
            rest = rest[end...].dropFirst()
        }
        return result + rest
    }

    package init(_ text: String) throws(ConfigurationError) {
        var scanner = LoginScanner(text)
        while true {
            let token = scanner.next()
            if token == .end { return }
            guard case .text(let name) = token, scanner.next() == .symbol("{") else {
                throw ConfigurationError(.invalidValue, "expected a section NAME { modules };")
            }
            var modules: [LoginModule] = []
            while let module = try LoginModule(&scanner, first: scanner.next(), end: .symbol("}")) {
                modules.append(module)
            }
            guard scanner.next() == .symbol(";") else {
                throw ConfigurationError(.invalidValue, "the section \(name) does not end with };")
            }
            self.sections[name] = modules
        }
    }
}
