package import Core

/// How a value is written as JSON, together with the schema of what is written.
package struct Output<Value>: Sendable {
    package typealias Write = @Sendable (Value, inout JSONWriter) -> Void

    package let schema: Schema
    package let write: Write
    /// Writes the members of an object without its braces.
    fileprivate var members: [Write] = []

    /// For a hot path. `write` must write what `schema` says.
    package init(schema: Schema, write: @escaping Write) {
        self.schema = schema
        self.write = write
    }

    /// The members of an object.
    package struct Fields {
        fileprivate var properties: [Schema.Property] = []
        fileprivate var members: [Write] = []

        package mutating func field<Field>(
            _ name: String, _ output: Output<Field>, _ summary: String? = nil,
            _ get: @escaping @Sendable (Value) -> Field
        ) {
            let key = Self.encoded(name)
            self.properties.append(Schema.Property(name, output.schema, summary: summary))
            self.members.append { value, writer in
                writer.key(encoded: key)
                output.write(get(value), &writer)
            }
        }

        /// A member that is left out if it is nil.
        package mutating func optional<Field>(
            _ name: String, _ output: Output<Field>, _ summary: String? = nil,
            _ get: @escaping @Sendable (Value) -> Field?
        ) {
            let key = Self.encoded(name)
            self.properties.append(Schema.Property(name, output.schema, isRequired: false, summary: summary))
            self.members.append { value, writer in
                guard let field = get(value) else { return }
                writer.key(encoded: key)
                output.write(field, &writer)
            }
        }

        /// Adds the members of another object.
        package mutating func include<Part>(_ output: Output<Part>, _ get: @escaping @Sendable (Value) -> Part) {
            guard case .object(_, let properties, _) = output.schema, !output.members.isEmpty else {
                preconditionFailure("only the result of Output.object can be included")
            }
            self.properties += properties
            self.members.append { value, writer in output.writeMembers(of: get(value), to: &writer) }
        }

        private static func encoded(_ name: String) -> [UInt8] {
            var writer = JSONWriter()
            writer.key(name)
            return writer.bytes
        }
    }

    /// - Parameter name: the name of the schema in the description, and of the class in generated clients.
    package static func object(_ name: String, _ declare: (inout Fields) -> Void) -> Output {
        var fields = Fields()
        declare(&fields)
        let members = fields.members
        var output = Output(schema: .object(name: name, fields.properties, isClosed: false)) { value, writer in
            writer.beginObject()
            for member in members { member(value, &writer) }
            writer.endObject()
        }
        output.members = members
        return output
    }

    package func bytes(_ value: Value) -> [UInt8] {
        var writer = JSONWriter()
        self.write(value, &writer)
        return writer.bytes
    }

    /// Writes the members of an object without its braces.
    func writeMembers(of value: Value, to writer: inout JSONWriter) {
        for member in self.members { member(value, &writer) }
    }

    package var orNull: Output<Value?> {
        Output<Value?>(schema: .nullable(self.schema)) { value, writer in
            if let value { self.write(value, &writer) } else { writer.null() }
        }
    }

    package var list: Output<[Value]> {
        Output<[Value]>(schema: .list(self.schema)) { values, writer in
            writer.beginArray()
            for value in values { self.write(value, &writer) }
            writer.endArray()
        }
    }

    /// An object with any names, sorted.
    package var dictionary: Output<[String: Value]> {
        Output<[String: Value]>(schema: .dictionary(self.schema)) { values, writer in
            writer.beginObject()
            for (name, value) in values.sorted(by: { $0.key < $1.key }) {
                writer.key(name)
                self.write(value, &writer)
            }
            writer.endObject()
        }
    }

    /// `{"data": [...]}`
    package func data(_ name: String) -> Output<[Value]> {
        .object(name) { $0.field("data", self.list) { $0 } }
    }

    /// The same JSON, written from another type.
    package func from<Source>(_ convert: @escaping @Sendable (Source) -> Value) -> Output<Source> {
        Output<Source>(schema: self.schema) { value, writer in self.write(convert(value), &writer) }
    }
}

// These name their types and have no constraint, so that a chain such as `.string.orNull` compiles.
extension Output {
    package static var string: Output<String> { Output<String>(schema: .type("string")) { $1.string($0) } }

    package static func oneOf(_ names: [String]) -> Output<String> {
        Output<String>(schema: .oneOf(names)) { $1.string($0) }
    }

    package static var bool: Output<Bool> { Output<Bool>(schema: .type("boolean")) { $1.boolean($0) } }

    /// For counts. Use `int64` for what can exceed 2^53.
    package static var int: Output<Int> { Output<Int>(schema: .type("integer")) { $1.integer(Int64($0)) } }

    package static var int32: Output<Int32> {
        Output<Int32>(schema: .type("integer", ["format": .string("int32")])) { $1.integer(Int64($0)) }
    }

    /// A string of digits.
    package static var int64: Output<Int64> { Output<Int64>(schema: .quotedInteger) { $1.quotedInteger($0) } }

    /// A number, as in REST v3.
    package static var number64: Output<Int64> {
        Output<Int64>(schema: .type("integer", ["format": .string("int64")])) { $1.integer($0) }
    }

    package static var double: Output<Double> { Output<Double>(schema: .type("number")) { $1.double($0) } }

    package static var node: Output<NodeID> { Output<Int32>.int32.from { $0.rawValue } }

    package static var partition: Output<PartitionIndex> { Output<Int32>.int32.from { $0.rawValue } }

    /// A string of digits.
    package static var offset: Output<Offset> { Output<Int64>.int64.from { $0.rawValue } }

    /// ISO 8601 in UTC, limited to the years 1970 to 9999.
    package static var time: Output<Timestamp> {
        Output<Timestamp>(schema: .time) {
            $1.string(UTCTime(Swift.min(Swift.max($0, 0), 253_402_300_799_999)).description)
        }
    }

    /// Seconds, with three decimals.
    package static var duration: Output<Interval> { Output<Double>.double.from { Double($0.milliseconds) / 1000 } }

    package static var json: Output<JSONValue> { Output<JSONValue>(schema: .anything) { $1.value($0) } }
}

extension Output where Value: CaseIterable & RawRepresentable<String> & SendableMetatype {
    package static func cases() -> Self {
        Self(schema: .oneOf(Value.allCases.map(\.rawValue))) { $1.string($0.rawValue) }
    }
}

extension Output where Value == APIError {
    package static let error = Self.object("Error") { o in
        o.field("error_code", .int, "The HTTP status, optionally followed by two digits.") { $0.code }
        o.field("message", .string, "The cause and the remedy.") { $0.message }
        o.optional("error", .string, "The name of Kafka's error code.") { $0.kafkaError?.description }
        o.optional("field", .string, "The parameter or the member of the body that is at fault.") { $0.field }
    }
}

extension APIError {
    /// The body of the response.
    package var body: [UInt8] { Output.error.bytes(self) }
}
