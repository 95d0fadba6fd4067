/// What becomes of the options and subcommands of another program that the commands replace. They are not in the help.
package struct Counterparts: Sendable {
    package enum Counterpart: Hashable, Sendable {
        /// Another name of this option, with the same values.
        case option(String)
        /// A flag or a word that selects this subcommand.
        case command(String)
        /// It is refused. The text says what to use instead.
        case advice(String)
    }

    private let entries: [String: [String: Counterpart]]

    /// - Parameter entries: by the path of a command, such as `topics describe`, and then by the other program's name.
    ///   They also apply to the subcommands, and never to a name that a command declares.
    package init(_ entries: [String: [String: Counterpart]] = [:]) {
        self.entries = entries
    }

    subscript(name: String, at path: [String]) -> Counterpart? {
        (0...path.count).reversed().lazy.compactMap { self.entries[path.prefix($0).joined(separator: " ")]?[name] }
            .first
    }
}
