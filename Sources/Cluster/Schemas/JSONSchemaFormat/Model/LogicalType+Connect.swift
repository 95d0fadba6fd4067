import Core

// Connect's converter writes the name of a logical type as the `title` of a schema. A decimal is its unscaled bytes in
// Base64. A decimal of variable scale is an object with the `scale`, and with those bytes as its `value`.

extension LogicalType {
    /// More than the JSON of the longest decimal takes.
    private static let valueBytesMax = 2 * LogicalValue.decimalBytesMax

    /// Nil for any other title, and for a decimal without a scale.
    init?(titleOf schema: ExactJSON) {
        guard let title = schema["title"]?.string else { return nil }
        if title == Self.connectDecimalName {
            guard let value = schema["connect.parameters"]?["scale"], let scale = Int32(value.string ?? value.compact)
            else { return nil }
            self = .decimal(scale: Int(scale))
        } else {
            self.init(connectName: title)
        }
    }

    /// Calls `body` with the meaning of a JSON value. Returns nil if the value does not have the form of this type.
    func withValue<Outcome>(of json: [UInt8], _ body: (LogicalValue) -> Outcome) -> Outcome? {
        guard json.count <= Self.valueBytesMax,
            case .success(let value) = Result(catching: { try ExactJSON(json, else: .invalidData) })
        else { return nil }
        switch self {
        case .decimal(let scale): return Self.withDecimal(value, scale: scale, body)
        case .variableScaleDecimal:
            guard let unscaled = value["value"], let scale = value["scale"]?.integer else { return nil }
            return Self.withDecimal(unscaled, scale: Int(scale), body)
        case .date: return value.integer.map { body(.date(days: $0)) }
        case .time(let unit): return value.integer.map { body(.time($0, unit)) }
        case .instant(let unit): return value.integer.map { body(.instant($0, unit)) }
        case .localInstant(let unit): return value.integer.map { body(.localInstant($0, unit)) }
        case .bigDecimal, .uuid: return nil
        }
    }

    private static func withDecimal<Outcome>(_ unscaled: ExactJSON, scale: Int, _ body: (LogicalValue) -> Outcome)
        -> Outcome?
    {
        guard let text = unscaled.string, let bytes = Base64.decode(text.utf8), !bytes.isEmpty else { return nil }
        return bytes.withUnsafeBytes { body(.decimal($0, scale: scale)) }
    }
}

extension Subschema {
    /// Whether both have a `LogicalType`, but with another scale, unit or meaning. Readers convert no values.
    func misreads(_ writer: Subschema) -> Bool {
        guard let read = self.connectType, let written = writer.connectType else { return false }
        return !read.countsLike(written)
    }
}
