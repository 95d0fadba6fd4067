import Core
import Simulation
import Testing

extension APICluster {
    /// Sends the requests of a transcript one after the other, and checks each response.
    ///
    /// An entry is `[until] [USER:] REQUEST -> STATUS CHECK; CHECK`, with a request as for `open`. With `until`, the
    /// request is repeated until its response passes. An indented line continues its entry, and `#` begins a comment.
    ///
    /// | Check | Passes if the value at the path |
    /// |---|---|
    /// | `data.name=[a,b]` | is this; see `SimulatedRequest.value(at:)` |
    /// | `message~text` | contains the text |
    /// | `cursor>name` | exists. Later entries get it as `<name>` |
    func play(_ transcript: String, sourceLocation: SourceLocation = #_sourceLocation) throws {
        var entries: [String] = []
        for line in transcript.split(separator: "\n") where !line.hasPrefix("#") {
            entries.append(line.hasPrefix(" ") ? entries.removeLast() + " " + line.trimmed : String(line))
        }
        for written in entries {
            let entry = self.captures.reduce(written) { $0.replacing("<\($1.key)>", with: $1.value) }
            let halves = entry.split(separator: " -> ")
            var words = halves[0].split(separator: " ")[...]
            let repeats = words.first == "until"
            if repeats { words.removeFirst() }
            let login = Self.login(words.first?.last == ":" ? String(words.removeFirst().dropLast()) : "admin")
            let deadline = self.world.now + (repeats ? Self.patience : .zero)
            while true {
                let response = try self.send(words.joined(separator: " "), login)
                let failures = self.failures(of: response, halves[1])
                if failures.isEmpty { break }
                guard self.world.now < deadline else {
                    Issue.record("\(entry)\nbut \(failures) in \(response.text)", sourceLocation: sourceLocation)
                    break
                }
                self.pass(.milliseconds(500))
            }
        }
    }

    /// Waits for the end of a response, and checks it like that of a transcript.
    func expect(_ request: SimulatedRequest, _ expected: String, sourceLocation: SourceLocation = #_sourceLocation)
        throws
    {
        try self.wait(until: "the response has ended", sourceLocation: sourceLocation) { request.isClosed }
        let failures = self.failures(of: request, expected[...])
        if !failures.isEmpty { Issue.record("\(failures) in \(request.text)", sourceLocation: sourceLocation) }
    }

    /// What the response has instead of the expected status and values.
    private func failures(of response: SimulatedRequest, _ expected: Substring) -> [String] {
        guard expected.prefix(3) == "\(response.status)" else { return ["status \(response.status)"] }
        return expected.dropFirst(4).split(separator: "; ").compactMap { check in
            let path = check.prefix { !"=~>".contains($0) }
            let operand = String(check.dropFirst(path.count + 1))
            let value = response.value(at: path)
            switch check[path.endIndex] {
            case "=": if value == operand { return nil }
            case "~": if value.contains(operand) { return nil }
            default:
                self.captures[operand] = value
                if value != "absent" { return nil }
            }
            return "\(path)=\(value)"
        }
    }

    // MARK: Preparations

    /// Adds ACLs for a user, each given as `OPERATION TYPE NAME`.
    func allow(_ user: String, _ rights: String..., pattern: String = "LITERAL") throws {
        let acls = rights.map { $0.split(separator: " ") }.map { words in
            #"{"principal":"User:\#(user)","operation":"\#(words[0])","resource_type":"\#(words[1])","#
                + #""resource_name":"\#(words[2])","pattern_type":"\#(pattern)"}"#
        }
        try self.play(#"POST acls {"acls":[\#(acls.joined(separator: ","))]} -> 204"#)
    }

    /// Creates a topic with these replicas for each partition, and waits until it can be read.
    func createTopic(_ name: String, _ partitions: [[Int]] = [[1]]) throws {
        let assignments = partitions.enumerated().map { #""\#($0)":\#($1)"# }.joined(separator: ",")
        try self.play(
            #"""
            POST v3/topics {"topic_name":"\#(name)","replicas_assignments":{\#(assignments)}} -> 201
            GET records?topic=\#(name) -> 200
            """#)
    }

    /// Writes a record for each value, whose timestamp is that many seconds after `minute`.
    func produce(_ values: [String], at seconds: [Int], to topic: String, partition: Int = 0) throws {
        let records = zip(values, seconds).map { value, second in
            #"{"partition_id":\#(partition),"timestamp":\#(Self.minute + second * 1000),\#(Self.value(value))}"#
        }
        let receipts = try self.send("POST v3/topics/\(topic)/records \(records.joined())").text
        try #require(receipts.ranges(of: #""error_code":200"#).count == values.count, "\(receipts)")
    }

    /// 2026-01-01T00:00:00Z, at which the clocks of a simulation start.
    private static let minute = 1_767_225_600_000

    /// The member of a produced record that has this text as its value.
    static func value(_ text: String) -> String { #""value":{"type":"STRING","data":"\#(text)"}"# }
}
