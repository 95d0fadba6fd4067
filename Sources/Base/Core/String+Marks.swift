extension String {
    /// The limit of Unicode's stream-safe text format (UAX #15). No language needs more.
    private static let marksInRowMax = 30

    /// Whether the text has so many combining marks in a row that it must not be accepted from a client.
    ///
    /// Swift sorts the marks in quadratic time whenever it hashes or compares a string: half a second for 32 KB.
    public var hasTooManyMarks: Bool {
        guard self.utf8.count > 2 * Self.marksInRowMax, self.utf8.contains(where: { $0 >= 0x80 }) else { return false }
        var count = 0
        for scalar in self.unicodeScalars {
            switch scalar.properties.generalCategory {
            case .nonspacingMark, .spacingMark, .enclosingMark: count += 1
            default: count = 0
            }
            if count > Self.marksInRowMax { return true }
        }
        return false
    }
}
