import Administration
import Client
import Configuration
import Core
import Inspection
import System

/// Shows what the cluster's own inspection makes of the node that a demo kills.
final class DemoFindings {
    /// For a new cluster: inspections that keep up with a demo.
    static let properties = ["apus.inspection.interval.ms=500", "apus.inspection.probe.interval.ms=1000"]

    private let session: ClientSession
    private let terminal: Terminal
    private var id: String?

    init(_ session: ClientSession, _ terminal: Terminal) {
        self.session = session
        self.terminal = terminal
    }

    /// Prints the finding of a dead node. A cluster that inspects itself rarely or never has none in time.
    func showFinding(of node: Int) throws {
        let finding = try self.wait(.seconds(4)) {
            $0.text("check") == "broker" && $0.text("subject") == "broker \(node)" && $0.text("state") == "firing"
        }
        guard let finding else { return }
        self.id = finding.text("id")
        let effect = finding.texts("consequences").first.map { "; \($0.prefix { $0 != ":" })" } ?? ""
        self.terminal.line(
            "finding: \(finding.shown("subject")): \(finding.shown("value")) (\(finding.shown("severity"))\(effect))")
    }

    /// Prints the end of that finding.
    ///
    /// - Returns: false if it stays open.
    func showResolution() throws -> Bool {
        guard let id = self.id else { return true }
        let finding = try self.wait(.seconds(30)) { $0.text("id") == id && $0.text("state") == "resolved" }
        self.terminal.line(
            finding.map { "finding resolved after \($0.duration("duration_seconds"))" } ?? "the finding is still open")
        return finding != nil
    }

    private func wait(_ patience: Interval, for isWanted: @escaping @Sendable (JSONValue) -> Bool) throws -> JSONValue?
    {
        let (client, deadline) = (self.session.makeCluster(), MonotonicClock.now() + patience)
        defer { client.close() }
        return try OneShot.run {
            let call = RouteCall(admin: Admin(client, timeout: patience))
            while MonotonicClock.now() < deadline {
                do {
                    if let finding = try await call.json("GET", "/findings", query: ["state": "all"]).rows.first(
                        where: isWanted)
                    {
                        return finding
                    }
                } catch {
                    // The killed node may have been the inspector.
                }
                try await Task.sleep(for: .milliseconds(100))
            }
            return nil
        }
    }
}
