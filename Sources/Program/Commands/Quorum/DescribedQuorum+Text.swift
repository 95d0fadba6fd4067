import Administration
import Client
import Configuration
import Core

extension DescribedQuorum {
    /// The leader in one line, and all replicas as a table.
    var text: String {
        var table = TextTable([
            .init("Node", .right), .init("Role"), .init("Directory"), .init("End offset", .right), .init("Lag", .right),
            .init("Last fetch", .right), .init("Endpoints"),
        ])
        for (replica, isVoter) in self.voters.map({ ($0, true) }) + self.observers.map({ ($0, false) }) {
            table.add([
                "\(replica.id)", self.role(of: replica, isVoter: isVoter),
                replica.directoryID == .zero ? "-" : "\(replica.directoryID)",
                replica.logEndOffset < 0 ? "-" : "\(replica.logEndOffset)",
                self.lag(of: replica).map { "\($0)" } ?? "-",
                replica.silence.map { "\($0.milliseconds) ms ago" } ?? "never",
                replica.endpoints.map(\.description).joined(separator: ", "),
            ])
        }
        return "Leader \(self.leader) in epoch \(self.epoch), high watermark \(self.highWatermark), "
            + "\(self.isDynamic ? "dynamic" : "static") voters\n\n" + table.text
    }

    private func role(of replica: Replica, isVoter: Bool) -> String {
        guard isVoter else { return "observer" }
        return replica.id == self.leader ? "leader" : "follower"
    }

    /// The number of records that a replica lacks; nil if its log is unknown.
    private func lag(of replica: Replica) -> Int64? {
        guard replica.logEndOffset >= 0, let end = (self.voters + self.observers).map(\.logEndOffset).max() else {
            return nil
        }
        return end.rawValue - replica.logEndOffset.rawValue
    }
}
