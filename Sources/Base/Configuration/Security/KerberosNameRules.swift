import Core

/// Maps Kerberos principals to user names: `sasl.kerberos.principal.to.local.rules`.
///
/// Rules are separated by commas, and the first one that applies determines the name. `DEFAULT` applies to principals of
/// the default realm and uses their first component. `RULE:[n:format](pattern)s/from/to/g/L` applies to principals with
/// `n` components, before the realm. In `format`, `$0` is the realm and `$1` the first component. Everything after the
/// brackets is optional: a pattern that the formatted text must match, a replacement of the first match or with `g` of
/// all matches, and `L` or `U` for lower or upper case.
///
/// Source: Kafka 4.3's `sasl.kerberos.principal.to.local.rules`.
package struct KerberosNameRules: Equatable, Sendable {
    fileprivate struct Mapping: Equatable {
        var componentCount = 0
        var format = ""
        var pattern: JavaPattern?
        var replaced: JavaPattern?
        var replacement = ""
        var replacesAll = false
        var letters: LetterCase?
    }

    private enum Rule: Equatable {
        case firstOfDefaultRealm
        case mapping(Mapping)
    }

    private let defaultRealm: String
    private let rules: [Rule]

    /// - Parameter defaultRealm: the realm of `DEFAULT`; empty if this machine has none.
    package init(_ text: String, defaultRealm: String) throws(ConfigurationError) {
        self.defaultRealm = defaultRealm
        var rules: [Rule] = []
        for part in text.split(separator: ",") {
            let rule = part.drop(while: \.isWhitespace).trimmingEnd
            if !rule.isEmpty { rules.append(try Self.rule(rule)) }
        }
        self.rules = rules
    }

    /// The user name, or nil if no rule applies, if a rule fails, or if the name still contains `/` or `@`.
    package func name(of principal: String) -> String? {
        guard let parts = Self.parts(of: principal) else { return nil }
        for rule in self.rules {
            switch rule {
            case .firstOfDefaultRealm where parts[0] == self.defaultRealm: return Self.simple(parts[1])
            case .firstOfDefaultRealm: continue
            case .mapping(let mapping):
                do {
                    if let name = try mapping.name(of: parts) { return Self.simple(name) }
                } catch {
                    // A later rule could give the client the name of another user.
                    return nil
                }
            }
        }
        return nil
    }

    private static func simple(_ name: String) -> String? {
        name.isEmpty || name.utf8.contains(where: "/@".utf8.contains) ? nil : name
    }

    /// The realm and one or two components; nil for other principals.
    private static func parts(of principal: String) -> [String]? {
        let sides = principal.unicodeScalars.split(separator: "@", omittingEmptySubsequences: false)
        guard sides.count == 2, !sides[1].contains("/") else { return nil }
        let components = sides[0].split(separator: "/", omittingEmptySubsequences: false)
        guard components.count <= 2 else { return nil }
        return ([sides[1]] + components).map { String($0) }
    }
}

// MARK: Parsing

extension KerberosNameRules {
    private static func rule(_ text: Substring) throws(ConfigurationError) -> Rule {
        if text == "DEFAULT" { return .firstOfDefaultRealm }
        var rest = text
        var mapping = Mapping()
        guard rest.skip("RULE:["), let count = rest.text(upTo: ":"), let format = rest.text(upTo: "]"),
            let number = Int(count), (0...2).contains(number), Self.isFormat(format, componentCount: number)
        else { throw Self.invalid(text, "expected DEFAULT or RULE:[n:format], where n is 1 or 2") }
        mapping.componentCount = number
        mapping.format = String(format)
        do {
            if rest.skip("(") {
                guard let pattern = rest.text(upTo: ")") else { throw Self.invalid(text, "expected )") }
                mapping.pattern = try JavaPattern(String(pattern))
            }
            if rest.skip("s/") {
                guard let from = rest.text(upTo: "/"), let to = rest.text(upTo: "/") else {
                    throw Self.invalid(text, "expected s/from/to/")
                }
                mapping.replaced = try JavaPattern(String(from))
                mapping.replacement = String(to)
                mapping.replacesAll = rest.skip("g")
            }
        } catch let error as ConfigurationError {
            throw error
        } catch {
            throw Self.invalid(text, "invalid regular expression: \(error)")
        }
        _ = rest.skip("/")
        if let first = rest.first, let letters = LetterCase(rawValue: first) {
            mapping.letters = letters
            rest.removeFirst()
        }
        guard rest.isEmpty else { throw Self.invalid(text, "unmatched substring: `\(rest)`") }
        return .mapping(mapping)
    }

    private static func invalid(_ rule: Substring, _ reason: String) -> ConfigurationError {
        ConfigurationError(.invalidValue, "Invalid rule: `\(rule)`, \(reason)")
    }

    /// Whether a number of an existing part follows each `$`.
    private static func isFormat(_ format: Substring, componentCount: Int) -> Bool {
        format.split(separator: "$", omittingEmptySubsequences: false).dropFirst().allSatisfy { part in
            guard let number = Int(part.prefix { $0.decimalDigit != nil }) else { return false }
            return number <= componentCount
        }
    }
}

extension KerberosNameRules.Mapping {
    /// - Parameter parts: the realm and the components.
    fileprivate func name(of parts: [String]) throws(PatternError) -> String? {
        guard parts.count - 1 == self.componentCount else { return nil }
        let sections = self.format.split(separator: "$", omittingEmptySubsequences: false)
        var text = String(sections[0])
        for section in sections.dropFirst() {
            let digits = section.prefix { $0.decimalDigit != nil }
            guard let number = Int(digits), parts.indices.contains(number) else {
                preconditionFailure("the format was checked when it was parsed")
            }
            text += parts[number] + section.dropFirst(digits.count)
        }
        if let pattern = self.pattern, try !pattern.matches(text) { return nil }
        if let replaced = self.replaced {
            text = try replaced.replacing(in: text, with: self.replacement, all: self.replacesAll)
        }
        return self.letters?.applied(to: text) ?? text
    }
}

extension Character {
    fileprivate var decimalDigit: Int? { ("0"..."9").contains(self) ? self.wholeNumberValue : nil }
}

extension Substring {
    /// Removes `prefix`. Returns false if the text does not begin with it.
    fileprivate mutating func skip(_ prefix: String) -> Bool {
        guard self.hasPrefix(prefix) else { return false }
        self.removeFirst(prefix.count)
        return true
    }

    /// Removes and returns the text up to `end`, which is removed too. Returns nil if there is no `end`.
    fileprivate mutating func text(upTo end: Character) -> Substring? {
        guard let index = self.firstIndex(of: end) else { return nil }
        defer { self = self[self.index(after: index)...] }
        return self[..<index]
    }

    fileprivate var trimmingEnd: Substring {
        var text = self
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }
}
