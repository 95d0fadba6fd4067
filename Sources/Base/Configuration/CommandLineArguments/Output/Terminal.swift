import Core

/// The output of a command. All text is made `printable`, because it may contain names that other users chose.
package struct Terminal: Sendable {
    private let output: @Sendable ([UInt8]) -> Void
    private let errors: @Sendable (String) -> Void

    /// The file descriptor behind `output`, if there is one.
    let descriptor: CInt?

    /// Whether the output is a terminal that supports overwriting a line.
    package let isWatched: Bool

    /// - Parameter output: receives results. They may contain bytes that are not UTF-8.
    package init(
        isWatched: Bool = false, descriptor: CInt? = nil, output: @escaping @Sendable ([UInt8]) -> Void,
        errors: @escaping @Sendable (String) -> Void
    ) {
        self.isWatched = isWatched
        self.descriptor = descriptor
        self.output = output
        self.errors = errors
    }

    /// Writes a line of results. A line break in `text` is escaped.
    package func line(_ text: String) {
        self.write(Array("\(text.printable)\n".utf8))
    }

    /// The same for several lines, with one write.
    package func lines(_ texts: [String]) {
        guard !texts.isEmpty else { return }
        self.write(Array("\(texts.map { $0.printable }.joined(separator: "\n"))\n".utf8))
    }

    /// Writes lines of results without adding a newline. Line feeds remain, so names in `text` must be `printable`
    /// already, as those in a `TextTable` and in JSON are.
    package func write(_ text: String) {
        self.output(Array(text.printableLines.utf8))
    }

    /// Writes bytes unchanged, such as the values of records.
    package func write(_ bytes: [UInt8]) {
        self.output(bytes)
    }

    /// Shows the progress, replacing the previous progress. Does nothing if the output is a file or pipe.
    package func progress(_ text: String) {
        guard self.isWatched else { return }
        self.errors("\r\u{1b}[K" + text.printable)
    }

    /// Writes a line with an error or a warning.
    package func complain(_ text: String) {
        self.errors(text.printable + "\n")
    }
}
