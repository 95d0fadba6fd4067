import Operations
import Testing

struct FileErrorTests {
    private func errors(_ text: String) -> [String] {
        var files = ResourceFiles(variables: [:]) { _ in nil }
        files.read(text, file: "f")
        return files.errors
    }

    @Test("An alert rule has the limits of the cluster")
    func rules() {
        let cases: [(String, [String])] = [
            ("group_prefix: '', measure: records, threshold: 0", []),
            ("group: g, measure: seconds, threshold: 0", ["f:1: 'threshold' must be from 1 second to a year"]),
            ("topic: t, measure: silent", []),
            ("measure: silent", ["f:1: 'topic' is required for the measure silent"]),
            ("group: g, measure: bytes", ["f:1: 'threshold' is required for the measure bytes"]),
            ("group: '', measure: stalled", ["f:1: 'group' must have 1 to 1000 bytes"]),
            ("group: g, measure: stalled, receivers: [a, a]", ["f:1: 'receivers' must be at most 8 different names"]),
        ]
        for (fields, expected) in cases { #expect(self.errors("{kind: AlertRule, name: r, \(fields)}") == expected) }
    }

    @Test("The quota of an address has no other part")
    func quotas() {
        let refusal = ["f:1: 'ip' cannot go with user or client_id"]
        let cases: [(String, [String])] = [
            ("ip: 10.0.0.1", []), ("user: u, defaults: [client_id]", []), ("ip: 10.0.0.1, user: u", refusal),
            ("client_id: c, defaults: [ip]", refusal),
        ]
        for (fields, expected) in cases {
            #expect(self.errors("{kind: Quota, \(fields), connection_creation_rate: 5}") == expected)
        }
    }

    @Test("A syntax error names tabs, fences and no-break spaces")
    func hints() {
        let cases: [(String, String)] = [
            ("config:\n\tsegment.ms: 5\n", "indent line 2 with spaces instead of tabs"),
            ("```yaml\nkind: Topic\n", "remove the Markdown fence in line 1"),
            ("kind:\u{A0}Topic\r\nname: t\r\n", "replace the no-break space in line 1 with a space"),
        ]
        for (text, hint) in cases {
            let message = self.errors(text).joined()
            #expect(message.hasSuffix(hint))
        }
    }
}
