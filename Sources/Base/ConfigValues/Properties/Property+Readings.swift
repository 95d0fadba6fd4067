import Core

/// A value that was saved as UTF-8 has two readings, because Java reads properties files as ISO-8859-1.
extension Property {
    /// The property with the reading that its config needs. This property is Java's reading.
    ///
    /// Names that Java processes compare, such as racks and group ids, keep Java's reading. Secrets, paths and rules for
    /// principals must match something outside of the file, which is UTF-8.
    ///
    /// - Parameter exists: whether a path exists.
    func choosing(between unicode: String, exists: (String) -> Bool) -> Property {
        var chosen = self
        if ["log.dir", "log.dirs", "metadata.log.dir", "cordoned.log.dirs"].contains(self.key) {
            // Kafka has created its directories with Java's reading.
            chosen.value = zip(self.value.split(separator: ","), unicode.split(separator: ",")).map { java, unicode in
                !exists(unicode.trimmed) && exists(java.trimmed) ? java : unicode
            }.joined(separator: ",")
        } else if unicode.contains("${") || Self.keepsUnicode(self.key) {
            chosen.value = unicode
        } else {
            chosen.unicodeValue = unicode
        }
        return chosen
    }

    private static func keepsUnicode(_ key: String) -> Bool {
        key == "super.users" || key.hasPrefix("config.providers.")
            || key.split(separator: ".").contains { ["sasl", "ssl", "password", "secret"].contains($0) }
    }
}
