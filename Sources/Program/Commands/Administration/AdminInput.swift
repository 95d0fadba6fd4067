import Client
import Configuration
import Core
import Glibc

/// Reads the files and the lists that administration commands take.
enum AdminInput {
    /// Enough for a plan of a million partitions.
    private static let jsonBytesMax = 128 << 20

    /// The bytes of a file or a pipe; `-` is standard input.
    static func bytes(of path: String, limit: Int) throws(CommandFailure) -> [UInt8] {
        func failure() -> CommandFailure {
            CommandFailure("cannot read \(self.name(of: path)): \(String(cString: strerror(errno)))")
        }
        let descriptor = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure() }
        defer { if path != "-" { close(descriptor) } }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = read(descriptor, &buffer, buffer.count)
            if count == 0 { break }
            guard count > 0 || errno == EINTR else { throw failure() }
            bytes += buffer.prefix(max(count, 0))
            guard bytes.count <= limit else {
                throw CommandFailure("\(self.name(of: path)) is too large: it has more than \(limit) bytes")
            }
        }
        return bytes
    }

    /// What `read` makes of the JSON file that an option names; nil if the option is not given.
    static func json<Value>(
        _ option: String, _ parsed: ParsedCommand, _ read: (JSONValue) throws -> Value
    ) throws(CommandFailure) -> Value? {
        guard let path = parsed.value(option) else { return nil }
        let text = try self.text(of: path)
        let json: JSONValue
        do {
            json = try JSONValue(parsing: Array(text.utf8))
        } catch {
            throw CommandFailure(
                "\(self.name(of: path)) is not valid JSON: \(error); 'apus \(parsed.path.joined(separator: " ")) --help' "
                    + "shows the format")
        }
        do {
            return try read(json)
        } catch {
            throw CommandFailure("\(self.name(of: path)): \(error)")
        }
    }

    /// The text of a file or a pipe; `-` is standard input.
    static func text(of path: String, limit: Int = Self.jsonBytesMax) throws(CommandFailure) -> String {
        let bytes = try self.bytes(of: path, limit: limit)
        do {
            return try FileText.decode(bytes, file: self.name(of: path))
        } catch {
            throw CommandFailure(error.message)
        }
    }

    /// The entries of an option such as `a,b`, also if it is repeated.
    static func list(_ option: String, _ parsed: ParsedCommand) -> [String] {
        parsed.values(option).flatMap { $0.split(separator: ",") }.map(\.trimmed).filter { !$0.isEmpty }
    }

    /// The number of an option for which Kafka's tools take -1 as the default; nil for the default.
    static func integerOrDefault(
        _ option: String, _ parsed: ParsedCommand, least: Int, most: Int = .max
    ) throws(CommandLineError) -> Int? {
        parsed.value(option) == "-1" ? nil : try parsed.integer(option, least: least, most: most)
    }

    /// The distinct broker ids in `1,2,3`; nil for other text.
    static func brokers(in text: some StringProtocol, separator: Character = ",") -> [NodeID]? {
        let parts = text.split(separator: separator, omittingEmptySubsequences: false)
        let nodes = parts.compactMap { Int32($0.trimmed) }.filter { $0 >= 0 }.map { NodeID($0) }
        return Set(nodes).count == parts.count ? nodes : nil
    }

    /// The broker ids of an option; nil if it is not given.
    static func brokers(_ option: String, _ parsed: ParsedCommand) throws(CommandLineError) -> [NodeID]? {
        guard let text = parsed.value(option) else { return nil }
        guard let nodes = self.brokers(in: text) else { throw parsed.invalid(option, "distinct broker ids: 1,2,3") }
        return nodes
    }

    /// The topics and partitions of `--topic`.
    static func choices(_ parsed: ParsedCommand) throws -> [PartitionChoice] {
        try parsed.values("--topic").map { text in
            let choice = try PartitionChoice(text, parsed)
            guard choice.partitions != [] else { throw parsed.invalid("--topic", "NAME or NAME:PARTITION,...") }
            return choice
        }
    }

    static func topicOption(_ help: String) -> OptionDeclaration {
        OptionDeclaration("--topic", short: "-t", value: "NAME[:PARTITION,...]", repeated: true, help)
    }

    static func name(of path: String) -> String { path == "-" ? "standard input" : path }
}
