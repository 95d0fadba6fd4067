package import Core

extension Notification {
    /// Alertmanager resolves an alert that is not repeated within this time.
    private static let alertLifetime: Int64 = 240_000
    /// Further findings get one line each.
    private static let detailedMax = 5
    /// The size of a text in JSON. DingTalk refuses a body above 20,000 bytes, and Slack cuts one above 40,000.
    private static let textBytesMax = 19_000

    /// The JSON that a receiver of this format takes.
    package func body(_ format: Receiver.Format, clusterID: String, at now: Timestamp) -> JSONValue {
        switch format {
        case .webhook:
            let data = JSONValue.object([
                "cluster_id": .string(clusterID), "findings": .array(self.findings.map(Self.event)),
            ])
            return .object([
                "type": .string("apus.findings"), "id": .string(self.id),
                "timestamp": .string(Wording.time(self.createdAt)), "data": data,
            ])
        case .alertmanager:
            // The severity is a label, so the alert with the former one must end.
            let ended = self.findings.filter { self.regraded.contains($0.id) }.map { finding in
                var former = finding
                (former.announced, former.resolvedAt) = (
                    finding.announced == .warning ? .critical : .warning, self.createdAt
                )
                return former
            }
            return .array((self.findings + ended).map { Self.alert($0, clusterID: clusterID, at: now) })
        case .slack:
            let text = self.text(clusterID: clusterID, escaping: Wording.withoutMarkup)
            return .object(["text": .string(text), "mrkdwn": .boolean(false), "unfurl_links": .boolean(false)])
        case .dingtalk:
            let text = self.text(clusterID: clusterID) { $0 }
            return .object(["msgtype": .string("text"), "text": .object(["content": .string(text)])])
        }
    }

    private static func event(_ finding: Finding) -> JSONValue {
        let seen = finding.observation
        return .object([
            "event_id": .string(finding.eventID), "id": .string(finding.id), "state": .string(finding.state),
            "severity": .string(finding.severity.rawValue), "check": .string(seen.check),
            "rule": Stored.text(seen.rule),
            "subject": .string(seen.subject), "value": .string(seen.value), "cause": .string(seen.cause),
            "remedy": .string(seen.remedy), "consequences": Stored.texts(seen.consequences),
            "since": .string(Wording.time(finding.since)),
            "resolved_at": Stored.text(finding.resolvedAt.map(Wording.time)),
        ])
    }

    /// Labels identify an alert, so what changes is in annotations.
    private static func alert(_ finding: Finding, clusterID: String, at now: Timestamp) -> JSONValue {
        let seen = finding.observation
        let name = "Apus" + seen.check.split(separator: "-").map { $0.prefix(1).uppercased() + $0.dropFirst() }.joined()
        let labels: [(String, String?)] = [
            ("alertname", name), ("cluster", clusterID), ("check", seen.check), ("rule", seen.rule),
            ("subject", seen.subject),
            ("severity", (finding.announced ?? seen.severity).rawValue),
        ]
        let annotations = JSONValue.object([
            "summary": .string("\(seen.subject): \(seen.value)"),
            "description": .string(Self.explanation(seen)),
            "remedy": .string(seen.remedy), "finding": .string(finding.id),
        ])
        return .object([
            "labels": .object(
                labels.compactMap { name, value in value.map { JSONValue.Member(name: name, value: .string($0)) } }),
            "annotations": annotations, "startsAt": .string(Wording.time(finding.since)),
            "endsAt": .string(Wording.time(max(finding.since, finding.resolvedAt ?? now + Self.alertLifetime))),
        ])
    }

    /// The cause and the consequences, as sentences.
    private static func explanation(_ seen: Observation) -> String {
        ([seen.cause] + seen.consequences.map { "\($0.prefix(1).uppercased())\($0.dropFirst())." }).joined(
            separator: " ")
    }

    /// Escapes can multiply the size of names, so the lines get shorter until the text fits.
    private func text(clusterID: String, escaping escaped: (String) -> String) -> String {
        var text = ""
        for lineBytesMax in [200, 100, 50] {
            text = escaped(self.text(clusterID: clusterID, lineBytesMax: lineBytesMax))
            if JSONValue.string(text).text.utf8.count <= Self.textBytesMax { break }
        }
        return text
    }

    private func text(clusterID: String, lineBytesMax: Int) -> String {
        var lines = ["Apus cluster \(clusterID)"]
        for (index, finding) in self.findings.enumerated() {
            let seen = finding.observation
            let state = finding.resolvedAt == nil ? finding.severity.rawValue.uppercased() : "RESOLVED"
            let title = "[\(state)] \(seen.subject): \(seen.value)" + (seen.rule.map { " (rule \($0))" } ?? "")
            guard index < Self.detailedMax else {
                lines.append(Wording.clipped(title.inOneLine, to: lineBytesMax))
                continue
            }
            let details =
                finding.resolvedAt.map { ["It lasted \(Wording.duration(milliseconds: $0 - finding.since))."] }
                ?? [
                    "Since \(Wording.time(finding.since)). \(Self.explanation(seen))", "What to do: \(seen.remedy)",
                ]
            lines +=
                [""] + ([title] + details).map { Wording.clipped($0.trimmed.inOneLine, to: 3 * lineBytesMax) }
        }
        return lines.joined(separator: "\n")
    }
}
