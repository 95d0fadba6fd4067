/// A message or record of the Kafka protocol. One type covers all versions; the version is an argument.
///
/// Encoding skips fields that the version does not have. Decoding sets them to their defaults and skips unknown tagged
/// fields.
public protocol KafkaMessage: Sendable {
    /// The supported versions.
    static var validVersions: ClosedRange<Int16> { get }

    /// The versions with compact lengths and tagged fields; begins with `Int16.max` if there are none.
    static var flexibleVersions: PartialRangeFrom<Int16> { get }

    init()

    /// Decodes the message and advances the reader. Throws `unsupportedVersion` if `version` is not supported.
    init(from reader: inout ByteReader, version: Int16) throws(DecodeError)

    /// Encodes the message. `version` must be in `validVersions`.
    func encode(into writer: inout ByteWriter, version: Int16)
}

extension KafkaMessage {
    /// Decodes a message from all bytes of `slice`. Throws `trailingBytes` if there are more.
    public init(decoding slice: ByteSlice, version: Int16) throws(DecodeError) {
        var reader = ByteReader(slice)
        try self.init(from: &reader, version: version)
        try reader.expectEnd()
    }

    /// The encoded message. Use a writer if the message may contain parts of files.
    public func encoded(version: Int16) -> ByteSlice {
        var writer = ByteWriter()
        self.encode(into: &writer, version: version)
        return writer.finish()
    }
}
