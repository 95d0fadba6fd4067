import Messages
import Wire

/// Reads requests as a node and responses as our client reads them.
///
/// Shape of a request: the frame without its length. Shape of a response: API key 2, version 2, which a client knows
/// from its request, then the frame without its length.
enum MessageReader {
    private static let requestTypes = Dictionary(
        uniqueKeysWithValues: APITable.requestTypes.map { ($0.apiKey, $0) })

    static func readRequest(_ input: ByteSlice) {
        do throws(DecodeError) {
            var reader = ByteReader(input)
            let header = try RequestHeader(from: &reader)
            let version = header.requestApiVersion
            Self.checkWriting(header, version: APITable.requestHeaderVersion(for: header.apiKey, version: version))
            guard let type = Self.requestTypes[header.apiKey] else { return }
            try Self.read(type, reader.rest, version: version)
        } catch {
            // Refused, as it may be.
        }
    }

    static func readResponse(_ input: ByteSlice) {
        do throws(DecodeError) {
            var reader = ByteReader(input)
            let key = APIKey(rawValue: try reader.readInt16())
            let version = try reader.readInt16()
            guard let type = Self.requestTypes[key], type.validVersions.contains(version) else { return }
            _ = try ResponseHeader(from: &reader, version: APITable.responseHeaderVersion(for: key, version: version))
            try Self.readResponse(to: type, reader.rest, version: version)
        } catch {
            // Refused, as it may be.
        }
    }

    private static func readResponse<Request: KafkaRequest>(
        to request: Request.Type, _ bytes: ByteSlice, version: Int16
    ) throws(DecodeError) {
        try self.read(Request.Response.self, bytes, version: version)
    }

    /// Reads a message, and checks that what was read can be written and read again.
    static func read<Message: KafkaMessage>(
        _ type: Message.Type, _ bytes: ByteSlice, version: Int16
    ) throws(DecodeError) {
        self.checkWriting(try Message(decoding: bytes, version: version), version: version)
    }

    /// Ends the process where `message`, written, is refused or read as another.
    static func checkWriting<Message: KafkaMessage>(_ message: Message, version: Int16) {
        var writer = ByteWriter()
        message.encode(into: &writer, version: version)
        precondition(writer.failure == nil, "\(Message.self) v\(version) was read and cannot be written")
        let written = writer.finish()
        do throws(DecodeError) {
            let again = try Message(decoding: written, version: version).encoded(version: version)
            precondition(again == written, "\(Message.self) v\(version) is written in two ways")
        } catch {
            preconditionFailure("\(Message.self) v\(version) was written and cannot be read: \(error)")
        }
    }
}
