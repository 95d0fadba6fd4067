import ApusCore
import KafkaPrimitives
package import KafkaProtocol

extension APIKey {
    /// The private API between the nodes of Apus. The key is far above Kafka's.
    package static let nodeCall = APIKey(rawValue: 16720)
}

/// A call of another node. Layout of version 0: kind 2, payload with a length of 4.
///
/// It has no schema, because the generated table of APIs has only Kafka's.
struct NodeCallRequest: KafkaRequest {
    typealias Response = NodeCallResponse

    static let apiKey = APIKey.nodeCall
    static let validVersions: ClosedRange<Int16> = 0...0
    static let flexibleVersions = Int16.max...

    var kind: Int16 = 0
    var payload = ByteSlice.empty

    func encode(into writer: inout ByteWriter, version: Int16) {
        writer.writeInt16(self.kind)
        writer.writeBytes(self.payload, compact: false)
    }
}

extension NodeCallRequest {
    init(from reader: inout ByteReader, version: Int16) throws(DecodeError) {
        self.init(kind: try reader.readInt16(), payload: try reader.readBytes(compact: false))
    }
}

/// The response to a call. Layout of version 0: error code 2, payload with a length of 4.
struct NodeCallResponse: KafkaResponse {
    static let validVersions = NodeCallRequest.validVersions
    static let flexibleVersions = Int16.max...

    var errorCode = ErrorCode.noError
    var payload = ByteSlice.empty

    func encode(into writer: inout ByteWriter, version: Int16) {
        writer.writeInt16(self.errorCode.rawValue)
        writer.writeBytes(self.payload, compact: false)
    }

    func reportErrors(_ report: (ErrorCode) -> Void) { report(self.errorCode) }
}

extension NodeCallResponse {
    init(from reader: inout ByteReader, version: Int16) throws(DecodeError) {
        self.init(errorCode: ErrorCode(rawValue: try reader.readInt16()), payload: try reader.readBytes(compact: false))
    }
}
