package import Configuration
import Core

/// Configs as users write them on a command line: `retention.ms=7d`, or Kafka's `a=1,b=[x,y]`.
package enum ConfigText {
    /// The unit of a config or a quota, which its name tells; nil if it has none.
    static func unit(of name: String) -> QuantityUnit? {
        // These names contain the names of users.
        guard !name.hasPrefix("apus.account.") else { return nil }
        let words = name.split { $0 == "." || $0 == "_" }
        switch words.last {
        case "ms", "relogin": return .milliseconds
        case "seconds", "secs": return .seconds
        case "minutes": return .minutes
        case "hours": return .hours
        default: break
        }
        if ["bytes.per.second", "throttled.rate", "byte_rate"].contains(where: name.hasSuffix) {
            return .bytesPerSecond
        }
        let isSize = words.contains("bytes") || name.hasSuffix("buffer.size") || name.hasSuffix("receive.size")
        return isSize ? .bytes : nil
    }

    /// The value as the cluster takes it: `604800000` for `7d` in `retention.ms`. Values without a unit remain.
    ///
    /// - Throws: `CommandFailure` if the unit does not fit the config, or the number is too large.
    package static func value(_ text: String, of name: String) throws(CommandFailure) -> String {
        let trimmed = text.trimmed
        guard let unit = self.unit(of: name), trimmed.last?.isLetter == true, trimmed.contains(where: \.isNumber) else {
            return text
        }
        do {
            return "\(try unit.count(in: trimmed))"
        } catch {
            throw CommandFailure("\(name)=\(text): expected \(unit.expectation(after: error))")
        }
    }

    /// Splits `NAME=VALUE`, and converts the value. Nil if there is no name or no equals sign.
    package static func pair(_ text: String) throws(CommandFailure) -> (name: String, value: String)? {
        guard let equals = text.firstIndex(of: "=") else { return nil }
        let name = text[..<equals].trimmed
        guard !name.isEmpty else { return nil }
        let value = String(text[text.index(after: equals)...])
        do throws(ConfigurationError) {
            try Properties([Property(key: name, value: value, origin: .commandLine)]).requireSeparateSecrets()
        } catch {
            throw CommandFailure("\(error)")
        }
        return (name, try self.value(value, of: name))
    }

    /// The `NAME=VALUE` entries of Kafka's `a=1,b=[x,y]`. Brackets protect commas, and are removed.
    package static func entries(in list: String) -> [String] {
        var entries = [""]
        var depth = 0
        for character in list {
            if character == "[" { depth += 1 } else if character == "]" { depth -= 1 }
            if character == ",", depth <= 0 { entries.append("") } else { entries[entries.count - 1].append(character) }
        }
        return entries.map { entry in
            guard let equals = entry.firstIndex(of: "=") else { return entry }
            let value = entry[entry.index(after: equals)...].trimmed
            let isList = value.hasPrefix("[") && value.hasSuffix("]")
            return "\(entry[...equals])\(isList ? String(value.dropFirst().dropLast()) : value)"
        }
    }

    /// A number of the config's unit in a larger one that holds it exactly: `7d`, `1GiB`. Nil if there is none.
    package static func shortForm(_ text: String, of name: String) -> String? {
        guard let unit = self.unit(of: name), let count = Int64(text), count > 0 else { return nil }
        let suffixes = unit.isDuration ? ["d", "h", "m", "s"] : ["TiB", "TB", "GiB", "GB", "MiB", "MB", "KiB", "kB"]
        for suffix in suffixes {
            guard case .success(let one) = Result(catching: { try unit.count(in: "1\(suffix)") }) else { continue }
            if one > 1, count.isMultiple(of: one) {
                return "\(count / one)\(suffix)\(unit == .bytesPerSecond ? "/s" : "")"
            }
        }
        return nil
    }
}
