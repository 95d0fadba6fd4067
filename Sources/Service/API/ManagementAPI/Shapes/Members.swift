import Core

/// Stands for a declared parameter or member. `Arguments` has its value.
package struct Parameter<Value: Sendable>: Sendable {
    let slot: Int
}

/// The checked values of parameters or members.
package struct Arguments: Sendable {
    private var values: [(any Sendable)?]

    init(count: Int) {
        self.values = Array(repeating: nil, count: count)
    }

    package subscript<Value>(parameter: Parameter<Value>) -> Value {
        guard let box = self.values[parameter.slot] as? Box<Value> else {
            preconditionFailure("the parameter was declared elsewhere")
        }
        return box.value
    }

    /// Keeps a nil value apart from a missing one.
    private struct Box<Value: Sendable>: Sendable {
        let value: Value
    }

    func has(_ slot: Int) -> Bool { self.values[slot] != nil }

    mutating func set<Value>(_ parameter: Parameter<Value>, to value: Value) {
        self.values[parameter.slot] = Box(value: value)
    }
}

/// The declared members of a JSON object. Null counts as absent for those that are not required.
package struct Members: Sendable {
    private var members: [Member] = []
    private(set) var slotCount = 0

    private struct Member: Sendable {
        var property: Schema.Property
        var slot: Int
        var read: @Sendable (inout BodyReader, inout Arguments) throws(APIError) -> Void
        var fillIn: @Sendable (inout Arguments) throws(APIError) -> Void
    }

    var isEmpty: Bool { self.members.isEmpty }

    var hasRequired: Bool { self.members.contains { $0.property.isRequired } }

    package mutating func field<Value>(_ name: String, _ input: Input<Value>, _ summary: String? = nil) -> Parameter<
        Value
    > {
        self.add(name, input, default: nil, summary)
    }

    package mutating func field<Value>(
        _ name: String, optional input: Input<Value>, _ summary: String? = nil
    ) -> Parameter<Value?> {
        self.add(name, input.orNull, default: .some(nil), summary)
    }

    package mutating func field<Value>(
        _ name: String, _ input: Input<Value>, default value: Value, _ summary: String? = nil
    ) -> Parameter<Value> {
        self.add(name, input.orNull.map { $0 ?? value }, default: .some(value), summary)
    }

    /// A place in the arguments for a value that is not a member.
    mutating func reserve<Value>() -> Parameter<Value> {
        self.slotCount += 1
        return Parameter(slot: self.slotCount - 1)
    }

    func schema(_ name: String) -> Schema { .object(name: name, self.members.map(\.property), isClosed: true) }

    func read(_ reader: inout BodyReader, into arguments: inout Arguments) throws(APIError) {
        try reader.members { name, reader throws(APIError) in
            guard let member = self.members.first(where: { $0.property.name == name }) else {
                throw .unknown(name, "field", among: self.members.map(\.property.name))
            }
            guard !arguments.has(member.slot) else { throw .invalid("occurs twice") }
            try member.read(&reader, &arguments)
        }
        for member in self.members where !arguments.has(member.slot) { try member.fillIn(&arguments) }
    }

    private mutating func add<Value>(
        _ name: String, _ input: Input<Value>, default value: Value?, _ summary: String?
    ) -> Parameter<Value> {
        let parameter: Parameter<Value> = self.reserve()
        let property = Schema.Property(name, input.schema, isRequired: value == nil, summary: summary)
        let member = Member(property: property, slot: parameter.slot) { reader, arguments throws(APIError) in
            arguments.set(parameter, to: try input.read(&reader))
        } fillIn: { arguments throws(APIError) in
            guard let value else { throw .invalid("is required", field: name) }
            arguments.set(parameter, to: value)
        }
        self.members.append(member)
        return parameter
    }
}

extension APIError {
    /// The error for a name that was not declared.
    static func unknown(_ name: String, _ kind: String, among names: [String]) -> APIError {
        let advice =
            NearestName.of(name, among: names).map { "did you mean \($0)?" }
            ?? (names.isEmpty ? "there are none" : "the \(kind)s are \(names.joined(separator: ", "))")
        return .invalid("is not a known \(kind); \(advice)")
    }
}
