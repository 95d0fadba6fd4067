extension String {
    /// The part of a refused argument that an error may quote: the name, number or path at its start. The rest may be
    /// the value of a secret config, and any text before an `@` may be a login.
    package var quotable: String {
        let start = self.prefix { $0.isLetter || $0.isNumber || "._-/".contains($0) }
        guard start.endIndex < self.endIndex else { return self }
        return self.contains("@") ? "..." : "\(start)..."
    }
}
