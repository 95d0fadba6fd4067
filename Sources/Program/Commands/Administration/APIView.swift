import API
import Configuration
import Core

/// The result of a command in the JSON of the management API, so that scripts read the same keys from both.
struct APIView {
    /// Only `--json` needs it.
    private let makeJSON: () -> JSONValue

    /// A response that `RouteCall` has received, or a part of it.
    init(_ response: JSONValue) {
        self.makeJSON = { response }
    }

    /// A value that the command has found with Kafka's requests, written by the `Output` of its route.
    init<Value>(_ value: Value, as output: Output<Value>) {
        self.makeJSON = {
            guard let json = JSONValue(output.bytes(value)) else { preconditionFailure("an Output writes valid JSON") }
            return json
        }
    }

    var json: JSONValue { self.makeJSON() }

    /// Prints the JSON with `--json`, and otherwise `text`, which has its own line breaks.
    func print(or text: @autoclosure () -> String, _ parsed: ParsedCommand, _ terminal: Terminal) {
        terminal.write(parsed.has("--json") ? self.json.indentedText + "\n" : text())
    }

    /// Prints the JSON with `--json`, and otherwise `lines`, with their control characters escaped.
    func print(lines: [String], _ parsed: ParsedCommand, _ terminal: Terminal) {
        AdminOutput.show(self.json, or: lines, parsed, terminal)
    }
}
