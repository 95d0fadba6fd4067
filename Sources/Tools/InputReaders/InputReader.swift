import Schemas
package import Wire

/// Reads bytes that others wrote as a node does, whatever they are.
///
/// A reader may refuse its input. It may not end the process, take long, or take memory without regard to the input's
/// size. What it accepts has to make sense: a message that was read can be written and read again, a batch that was
/// accepted can be consumed. Where one does not hold, the process ends.
package struct InputReader: Sendable {
    /// The name of the reader's corpus.
    package let name: String
    package let read: @Sendable (ByteSlice) -> Void

    /// All readers, by ascending name.
    package static let all = [
        InputReader(name: "access", read: AccessReader.read),
        InputReader(name: "avro") { SchemaReader.read($0, as: .avro) },
        InputReader(name: "configurations", read: ConfigurationReader.read),
        InputReader(name: "files", read: DirectoryFileReader.read),
        InputReader(name: "http", read: HTTPReader.read),
        InputReader(name: "jsonschema") { SchemaReader.read($0, as: .json) },
        InputReader(name: "keystores", read: KeyStoreReader.read),
        InputReader(name: "logins", read: LoginReader.read),
        InputReader(name: "logs", read: LogReader.read),
        InputReader(name: "objects", read: StoredObjectReader.read),
        InputReader(name: "proto") { SchemaReader.read($0, as: .protobuf) },
        InputReader(name: "protobuf", read: ClientMetricsReader.readProtobuf),
        InputReader(name: "records", read: RecordsReader.read),
        InputReader(name: "registries", read: SchemaReader.readRecords),
        InputReader(name: "requests", read: MessageReader.readRequest),
        InputReader(name: "responses", read: MessageReader.readResponse),
        InputReader(name: "stored", read: StoredMessageReader.read),
        InputReader(name: "tables") { TableReader.read($0) },
        InputReader(name: "telemetry", read: ClientMetricsReader.readPush),
        InputReader(name: "tls", read: TLSReader.read),
    ]

    /// The reader of that name, or nil.
    package static func named(_ name: String) -> InputReader? { self.all.first { $0.name == name } }
}

extension ByteSlice {
    /// The bytes from `start` on; none where there are fewer.
    func dropping(_ start: Int) -> ByteSlice { self[min(start, self.count)..<self.count] }

    /// The first byte and the others; nil where there is none.
    var choiceAndRest: (choice: UInt8, rest: ByteSlice)? {
        guard let first = self.withUnsafeBytes({ $0.first }) else { return nil }
        return (first, self.dropping(1))
    }

    /// The bytes as text; invalid UTF-8 is replaced.
    var text: String { self.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
}
