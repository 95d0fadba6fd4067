package import Wire

// A key consists of a 16-bit type and fixed fields, a value of a 16-bit version and its body.
extension EncodedRecord {
    package init(type: Int16, _ key: some KafkaMessage, _ value: (some KafkaMessage)?, version: Int16 = 0) {
        self.init(
            key: Self.bytes(of: key, after: type, version: 0),
            value: value.map { Self.bytes(of: $0, after: version, version: version) })
    }

    /// Nil for a tombstone.
    package func decodedValue<Value: KafkaMessage>(_: Value.Type = Value.self) throws(DecodeError) -> Value? {
        guard let bytes = self.value else { return nil }
        var reader = ByteReader(bytes)
        let version = try reader.readInt16()
        return try Value(from: &reader, version: version)
    }

    private static func bytes(of message: some KafkaMessage, after prefix: Int16, version: Int16) -> ByteSlice {
        var writer = ByteWriter(capacity: 64)
        writer.writeInt16(prefix)
        message.encode(into: &writer, version: version)
        return writer.finish()
    }
}
