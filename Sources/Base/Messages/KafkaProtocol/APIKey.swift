/// The key of an API of the Kafka protocol. Known keys have names, such as `APIKey.fetch`.
public struct APIKey: RawRepresentable, Hashable, Comparable, Sendable {
    public var rawValue: Int16

    @inlinable
    public init(rawValue: Int16) {
        self.rawValue = rawValue
    }

    @inlinable
    public static func < (lhs: APIKey, rhs: APIKey) -> Bool {
        lhs.rawValue < rhs.rawValue
    }
}

extension APIKey: CustomStringConvertible {
    /// Kafka's name, or `API_n` for an unknown key.
    public var description: String { APITable[self]?.name ?? "API_\(self.rawValue)" }
}
