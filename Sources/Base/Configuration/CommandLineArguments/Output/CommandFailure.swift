/// The failure of a command, with a message for the user.
package struct CommandFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The lines of the message. A line break within one of them is part of a name, and is escaped in the output.
    package var lines: [String]

    package init(_ message: String) {
        self.lines = [message]
    }

    /// - Parameter text: several lines that contain no names from a cluster.
    package init(lines text: String) {
        self.lines = text.split(separator: "\n").map(String.init)
    }

    package var message: String { self.lines.joined(separator: "\n") }

    package var description: String { self.message }
}
