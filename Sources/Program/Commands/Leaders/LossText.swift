import Configuration
import Core
import Inspection

/// A loss report of the management API as text.
struct LossText {
    let report: JSONValue

    private static let triggers = [
        "config": "unclean.leader.election.enable", "request": "a request",
        "last_leader": "the return of the last leader",
    ]

    /// The line that says which election the report is about.
    var title: String {
        let trigger = Self.triggers[self.report.shown("trigger")] ?? self.report.shown("trigger")
        let name = "\(self.report.shown("topic"))-\(self.report.shown("partition"))"
        let (leader, time) = (self.report.shown("leader"), self.report.shown("time"))
        guard leader != "-1" else { return "\(name): the quorum was recovered at \(time) without an in-sync replica." }
        return "\(name): broker \(leader) was elected at \(time), after \(trigger)."
    }

    /// The indented lines about the replicas and the loss.
    var lines: [String] {
        var lines = (self.report["replicas"]?.array ?? []).map(Self.line)
        if let span = Self.span(self.report["certainly_lost"]) { lines.append("Certainly lost: \(span).") }
        if let span = Self.span(self.report["possibly_lost"]) { lines.append("Possibly lost: \(span).") }
        if self.report.text("loss") == "none_found" { lines.append("No replica had a record that the leader lacks.") }
        if self.report.text("first_record_at") != nil {
            lines.append(
                "The records that were set aside are from \(self.report.shown("first_record_at")) to "
                    + "\(self.report.shown("last_record_at")).")
        }
        let producers = self.report.texts("cut_producers").map(\.printable)
        if !producers.isEmpty {
            lines.append("Cut transactions, by producer id: \(producers.joined(separator: ", ")).")
        }
        for group in self.report["groups"]?.array ?? [] {
            lines.append(
                "Group '\(group.shown("group"))' has committed offset \(group.shown("offset")), beyond the end.")
        }
        if !self.report.flag("groups_complete") { lines.append("Groups may be missing from this report.") }
        let awaited = (self.report["waiting_for"]?.array ?? []).map(\.text)
        if !awaited.isEmpty {
            lines.append("The report is complete when these brokers are in sync: \(awaited.joined(separator: ", ")).")
        }
        return lines.map { "  " + $0 }
    }

    private static func line(of replica: JSONValue) -> String {
        var parts: [String] = replica.flag("answered") ? [] : ["no answer"]
        if !replica.flag("answered"), replica.flag("returned") { parts.append("has returned") }
        if replica.text("end_offset") != nil {
            parts.append(
                "epoch \(replica.shown("last_epoch")), end offset \(replica.shown("end_offset")), "
                    + "high watermark \(replica.shown("high_watermark"))")
        }
        if let span = Self.span(replica["set_aside"]) { parts.append("has set aside \(span)") }
        return "Broker \(replica.shown("broker")): \(parts.joined(separator: "; "))."
    }

    private static func span(_ span: JSONValue?) -> String? {
        guard let span, span != .null else { return nil }
        func offset(_ member: String) -> Offset? { span.text(member).flatMap { Int64($0) }.map { Offset($0) } }
        guard let first = offset("first_offset") else { return "an unknown range of offsets" }
        return offset("end_offset").map { "offsets \(first) to \($0 - 1)" } ?? "offsets from \(first) on"
    }
}
