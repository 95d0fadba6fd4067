extension String {
    /// Java's `hashCode` of the UTF-16 code units, on which Kafka bases some of its choices.
    public var javaHashCode: Int32 { self.utf16.reduce(0) { $0 &* 31 &+ Int32($1) } }
}
