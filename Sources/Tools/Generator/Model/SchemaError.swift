/// An error in a schema.
package struct SchemaError: Error, Hashable, Sendable, CustomStringConvertible {
    package var message: String
    /// The line in the schema, from 1; 0 if the error has no line.
    package var line: Int

    package init(_ message: String, line: Int = 0) {
        self.message = message
        self.line = line
    }

    package var description: String { self.line == 0 ? self.message : "line \(self.line): \(self.message)" }
}
