/// The id of a topic (KIP-516). A topic that is deleted and created again under the same name has a new id.
public struct TopicID: Hashable, Sendable, Comparable, CustomStringConvertible {
    public var uuid: KafkaUUID

    @inlinable
    public init(_ uuid: KafkaUUID) {
        self.uuid = uuid
    }

    /// No topic id, as in protocol versions without topic ids.
    @inlinable
    public static var zero: TopicID { TopicID(.zero) }

    @inlinable
    public static func < (lhs: TopicID, rhs: TopicID) -> Bool {
        lhs.uuid < rhs.uuid
    }

    public var description: String { self.uuid.description }
}
