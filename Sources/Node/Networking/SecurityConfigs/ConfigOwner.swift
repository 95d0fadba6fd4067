import Configuration

/// Whose configs for TLS or for a login are read.
package enum ConfigOwner: Sendable {
    case listener(name: String)
    /// A command, which adds the name of its file to errors itself.
    case command

    /// An error in the owner's configs.
    func error(_ reason: String) -> StartError {
        switch self {
        case .listener(let name): StartError(.listener, "listener \(name): \(reason)")
        case .command: StartError(.listener, reason)
        }
    }
}
