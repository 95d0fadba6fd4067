import Core
import Messages
import Wire

/// A request of this node without its message type.
///
/// `RequestChannel` works on these, so that only the encoding and decoding of a message depend on its type.
struct UntypedRequest {
    let key: APIKey
    let encode: (inout ByteWriter, _ version: Int16) -> Void
    /// The approximate size, to avoid reallocations.
    let bytesExpected: Int
    let timeout: Interval?

    init<Message: KafkaRequest>(_ message: Message, bytesExpected: Int, timeout: Interval?) {
        self.key = Message.apiKey
        self.encode = { writer, version in message.encode(into: &writer, version: version) }
        self.bytesExpected = bytesExpected
        self.timeout = timeout
    }
}

/// The response to an `UntypedRequest`, without its header.
struct UntypedResponse {
    let body: ByteReader
    let version: Int16
}
