package import Core

/// How a value is read and checked, together with the schema of what is accepted.
package struct Input<Value: Sendable>: Sendable {
    package typealias Read = @Sendable (inout BodyReader) throws(APIError) -> Value
    /// Reads all occurrences of a parameter in the path or the query; there is at least one.
    typealias Parse = @Sendable ([String]) throws(APIError) -> Value

    package let schema: Schema
    package let read: Read
    /// Nil if the value can only occur in a body.
    var parse: Parse?

    /// `read` must read exactly one value, and accept nothing but what `schema` says.
    package init(schema: Schema, read: @escaping Read) {
        self.schema = schema
        self.read = read
    }

    /// A value that has the same text in JSON and in a URL.
    fileprivate init(
        schema: Schema, text: @escaping @Sendable (inout BodyReader) throws(APIError) -> String,
        convert: @escaping @Sendable (String) throws(APIError) -> Value
    ) {
        self.init(schema: schema) { reader throws(APIError) in try convert(try text(&reader)) }
        self.parse = { texts throws(APIError) in
            guard texts.count == 1 else { throw .invalid("occurs twice") }
            return try convert(texts[0])
        }
    }

    /// Reads a whole document.
    package func value(of bytes: [UInt8]) throws(APIError) -> Value {
        var reader = try BodyReader(body: bytes)
        let value = try self.read(&reader)
        try reader.finish()
        return value
    }

    /// Converts the value or checks it further. The caller adds the field to an error.
    package func map<Other>(_ convert: @escaping @Sendable (Value) throws(APIError) -> Other) -> Input<Other> {
        var input = Input<Other>(schema: self.schema) { reader throws(APIError) in try convert(try self.read(&reader)) }
        if let parse = self.parse { input.parse = { texts throws(APIError) in try convert(try parse(texts)) } }
        return input
    }

    /// For a part of a path: an invalid text names no resource, so it gets 404 instead of 400.
    package var orNotFound: Input {
        guard let parse = self.parse else { return self }
        var input = self
        input.parse = { texts throws(APIError) -> Value in
            do throws(APIError) { return try parse(texts) } catch { throw APIError.notFound(error.reason) }
        }
        return input
    }

    /// Refuses JSON with more than `count` values at all levels, before it is read. A tree of small values takes up to
    /// sixty times the memory of its text.
    package func limited(toValues count: Int) -> Input {
        Input(schema: self.schema) { reader throws(APIError) in
            var ahead = reader
            var left = count
            try ahead.skip(spending: &left)
            guard left >= 0 else { throw APIError(status: 413, "has more than \(count) JSON values") }
            return try self.read(&reader)
        }
    }

    package var orNull: Input<Value?> {
        var input = Input<Value?>(schema: .nullable(self.schema)) { reader throws(APIError) in
            try reader.takeNull() ? nil : try self.read(&reader)
        }
        if let parse = self.parse { input.parse = { texts throws(APIError) in try parse(texts) } }
        return input
    }

    /// An array, or a repeated parameter.
    package func list(_ count: ClosedRange<Int>) -> Input<[Value]> {
        let wrongCount = APIError.invalid("must have \(count.lowerBound) to \(count.upperBound) elements")
        var input = Input<[Value]>(schema: .list(self.schema, count: count)) { reader throws(APIError) in
            var values: [Value] = []
            try reader.elements { reader throws(APIError) in
                guard values.count < count.upperBound else { throw .invalid("exceeds the limit of \(values.count)") }
                values.append(try self.read(&reader))
            }
            guard count.contains(values.count) else { throw wrongCount }
            return values
        }
        guard let parse = self.parse else { return input }
        input.parse = { texts throws(APIError) in
            guard count.contains(texts.count) else { throw wrongCount }
            return try texts.map { text throws(APIError) in try parse([text]) }
        }
        return input
    }

    /// An object with at most `max` members of any name.
    package func dictionary(max: Int) -> Input<[String: Value]> {
        Input<[String: Value]>(schema: .dictionary(self.schema, countMax: max)) { reader throws(APIError) in
            var values: [String: Value] = [:]
            try reader.members { name, reader throws(APIError) in
                guard values.count < max else { throw .invalid("exceeds the limit of \(max) members") }
                guard name.utf8.count <= Int16.max else { throw .invalid("has a name of more than 32767 bytes") }
                guard values.updateValue(try self.read(&reader), forKey: name) == nil else {
                    throw .invalid("occurs twice")
                }
            }
            return values
        }
    }

    /// An object with the declared members and no others.
    ///
    /// - Parameter declare: returns the function that makes the value from the members.
    package static func object(
        _ name: String, _ declare: (inout Members) -> @Sendable (Arguments) throws(APIError) -> Value
    ) -> Input {
        var declared = Members()
        let make = declare(&declared)
        let members = declared
        return Input(schema: members.schema(name)) { reader throws(APIError) in
            var arguments = Arguments(count: members.slotCount)
            try members.read(&reader, into: &arguments)
            return try make(arguments)
        }
    }
}

extension BodyReader {
    /// Skips a value, and subtracts it and each value inside it from `left`.
    fileprivate mutating func skip(spending left: inout Int) throws(APIError) {
        left -= 1
        switch try self.peek() {
        case .array: try self.elements { reader throws(APIError) in try reader.skip(spending: &left) }
        case .object: try self.members { _, reader throws(APIError) in try reader.skip(spending: &left) }
        case .null, .boolean, .number, .string: try self.skip()
        }
    }

    fileprivate static func string(_ reader: inout BodyReader) throws(APIError) -> String { try reader.string() }

    fileprivate static func number(_ reader: inout BodyReader) throws(APIError) -> String { try reader.number() }

    fileprivate static func numberOrString(_ reader: inout BodyReader) throws(APIError) -> String {
        try reader.peek() == .number ? try reader.number() : try reader.string()
    }
}

// These name their types and have no constraint, so that a chain such as `.string.orNull` compiles.
extension Input {
    /// Any string that fits into a Kafka request.
    package static var string: Input<String> { .text(0...Int(Int16.max)) }

    /// - Parameter size: in bytes.
    package static func text(_ size: ClosedRange<Int>) -> Input<String> {
        let schema = Schema.type(
            "string", ["minLength": .integer(Int64(size.lowerBound)), "maxLength": .integer(Int64(size.upperBound))])
        return Input<String>(schema: schema, text: BodyReader.string) { text throws(APIError) in
            guard size.contains(text.utf8.count) else {
                throw .invalid("must have \(size.lowerBound) to \(size.upperBound) bytes")
            }
            return text
        }
    }

    package static var topic: Input<String> {
        let schema = Schema.type("string", ["pattern": .string("^[a-zA-Z0-9._-]{1,249}$")])
        return Input<String>(schema: schema, text: BodyReader.string) { name throws(APIError) in
            let isLegal = name.utf8.allSatisfy {
                ($0 | 0x20) &- 0x61 < 26 || $0 &- 0x30 < 10 || "._-".utf8.contains($0)
            }
            guard isLegal, (1...249).contains(name.utf8.count) else {
                throw APIError(
                    status: 400, code: 40002, "must have 1 to 249 ASCII letters, digits, '.', '_' and '-'",
                    kafkaError: .invalidTopicException)
            }
            return name
        }
    }

    package static var bool: Input<Bool> {
        Input<Bool>(schema: .type("boolean")) { reader throws(APIError) in
            try reader.boolean().description
        } convert: { text throws(APIError) in
            guard let value = Bool(text.lowercased()) else { throw .invalid("must be true or false") }
            return value
        }
    }

    package static func int(_ range: ClosedRange<Int>) -> Input<Int> { .integer(range) }

    package static func int32(_ range: ClosedRange<Int32>) -> Input<Int32> { .integer(range) }

    /// A string of digits, or a number.
    package static func int64(_ range: ClosedRange<Int64>) -> Input<Int64> {
        .integer(range, or: .quotedInteger, text: BodyReader.numberOrString)
    }

    package static func double(_ range: ClosedRange<Double>) -> Input<Double> {
        let schema = Schema.type(
            "number", ["minimum": .double(range.lowerBound), "maximum": .double(range.upperBound)])
        return Input<Double>(schema: schema, text: BodyReader.number) { text throws(APIError) in
            guard let value = Double(text), range.contains(value) else {
                throw .invalid("must be a number from \(range.lowerBound) to \(range.upperBound)")
            }
            return value
        }
    }

    package static var node: Input<NodeID> { Input<Int32>.int32(0...Int32.max).map { NodeID($0) } }

    package static var partition: Input<PartitionIndex> { Input<Int32>.int32(0...Int32.max).map { PartitionIndex($0) } }

    package static var offset: Input<Offset> { Input<Int64>.int64(0...Int64.max).map { Offset($0) } }

    /// A time from 1970 on, as in RFC 3339 or in milliseconds.
    package static var time: Input<Timestamp> {
        let forms: [JSONValue] = [
            .object(["type": .string("string"), "examples": .array([.string("2026-11-21T10:00:00Z")])]),
            .object(["type": .string("integer"), "minimum": .integer(0)]),
        ]
        return Input<Timestamp>(schema: .plain(.object(["anyOf": .array(forms)])), text: BodyReader.numberOrString) {
            text throws(APIError) in
            guard let milliseconds = Int64(text) ?? InternetTime.milliseconds(of: Array(text.utf8)),
                milliseconds >= 0
            else {
                throw .invalid("must be a time such as 2026-11-21T10:00:00Z, or milliseconds since 1970")
            }
            return Timestamp(milliseconds)
        }
    }

    package static var json: Input<JSONValue> {
        Input<JSONValue>(schema: .anything) { reader throws(APIError) in try reader.value() }
    }

    /// Any value, as it is written.
    package static var rawJSON: Input<[UInt8]> {
        Input<[UInt8]>(schema: .anything) { reader throws(APIError) in try reader.raw() }
    }
}

extension Input {
    /// One of some names, each of which stands for a value.
    package static func oneOf(_ choices: KeyValuePairs<String, Value>) -> Self { .among(Array(choices)) }

    /// - Parameter ignoresCase: the names must be in upper case then.
    package static func among(_ choices: [(key: String, value: Value)], ignoresCase: Bool = false) -> Self {
        let names = choices.map(\.key)
        return Self(schema: .oneOf(names), text: BodyReader.string) { text throws(APIError) in
            let text = ignoresCase ? text.uppercased() : text
            guard let index = names.firstIndex(where: { $0.utf8.elementsEqual(text.utf8) }) else {
                throw .invalid("must be one of \(names.joined(separator: ", "))")
            }
            return choices[index].value
        }
    }
}

extension Input where Value: CaseIterable & RawRepresentable<String> {
    package static func cases() -> Self { .among(Value.allCases.map { ($0.rawValue, $0) }) }
}

extension Input where Value: FixedWidthInteger {
    fileprivate static func integer(
        _ range: ClosedRange<Value>, or other: Schema? = nil,
        text: @escaping @Sendable (inout BodyReader) throws(APIError) -> String = BodyReader.number
    ) -> Self {
        var json = JSONValue.object([
            "type": .string("integer"), "minimum": .integer(Int64(range.lowerBound)),
            "maximum": .integer(Int64(range.upperBound)),
        ])
        if case .plain(let other) = other { json = .object(["anyOf": .array([other, json])]) }
        return Self(schema: .plain(json), text: text) { text throws(APIError) in
            guard let value = Value(text), text.utf8.first != UInt8(ascii: "+"), range.contains(value) else {
                throw .invalid("must be an integer from \(range.lowerBound) to \(range.upperBound)")
            }
            return value
        }
    }
}
