extension String {
    /// The start of a client's text, for a message.
    package var excerpt: String {
        let start = String(String.UnicodeScalarView(self.unicodeScalars.prefix(80)))
        return start.utf8.count < self.utf8.count ? start + "..." : start
    }
}
