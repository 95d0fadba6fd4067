import Administration
import Client
import Configuration
import Core
import Glibc

/// Asks the person at a terminal before a change that can lose records.
enum RetentionPrompt {
    static let option = OptionDeclaration.flag(
        "--yes", "On a terminal, do not ask before a change that can lose records.")

    /// - Throws: unless the person agrees. Without a terminal, or with `--json`, it asks nothing.
    static func confirm(
        _ changes: [SettingChange], of owners: [SettingOwner], _ parsed: ParsedCommand, _ terminal: Terminal
    ) throws {
        guard !changes.isEmpty, self.asks(parsed) else { return }
        let losses = try ClientSession.administer(parsed) { admin in
            var losses: [String] = []
            for owner in owners {
                do throws(ClientError) {
                    losses += try await admin.losses(by: changes, of: owner)
                } catch {
                    losses.append("The change of \(owner) may lose records; cannot tell how many: \(error.message)")
                }
            }
            return losses
        }
        guard !losses.isEmpty else { return }
        for loss in losses { terminal.line(loss) }
        try self.ask(terminal)
    }

    /// Whether a person is at the terminal, and has not agreed in advance.
    static func asks(_ parsed: ParsedCommand) -> Bool {
        guard !parsed.has("--yes"), !parsed.has("--json") else { return false }
        return [STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO].allSatisfy { isatty($0) == 1 }
    }

    /// - Throws: unless the person agrees.
    static func ask(_ terminal: Terminal) throws {
        terminal.write("Continue? [y/N] ")
        guard ["y", "yes"].contains(readLine()?.trimmed.lowercased()) else {
            throw CommandFailure("nothing was changed")
        }
    }
}
