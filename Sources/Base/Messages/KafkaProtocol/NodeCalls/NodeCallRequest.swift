package import Core
package import Wire

extension APIKey {
    /// The private API between the nodes of Apus. The key is far above Kafka's.
    package static let nodeCall = APIKey(rawValue: 16720)
}

/// A call of another node. Layout of version 0: kind 2, payload with a length of 4.
///
/// It has no schema, because the generated table of APIs has only Kafka's.
package struct NodeCallRequest: KafkaRequest {
    package typealias Response = NodeCallResponse

    package static let apiKey = APIKey.nodeCall
    package static let validVersions: ClosedRange<Int16> = 0...0
    package static let flexibleVersions = Int16.max...

    package var kind: Int16
    package var payload: ByteSlice

    package init(kind: Int16, payload: ByteSlice = .empty) {
        self.kind = kind
        self.payload = payload
    }

    package init() { self.init(kind: 0) }

    package init(from reader: inout ByteReader, version: Int16) throws(DecodeError) {
        self.init(kind: try reader.readInt16(), payload: try reader.readBytes(compact: false))
    }

    package func encode(into writer: inout ByteWriter, version: Int16) {
        writer.writeInt16(self.kind)
        writer.writeBytes(self.payload, compact: false)
    }
}

/// The response to a call. Layout of version 0: error code 2, payload with a length of 4.
package struct NodeCallResponse: KafkaResponse {
    package static let validVersions = NodeCallRequest.validVersions
    package static let flexibleVersions = Int16.max...

    package var errorCode: ErrorCode
    package var payload: ByteSlice

    package init(errorCode: ErrorCode, payload: ByteSlice = .empty) {
        self.errorCode = errorCode
        self.payload = payload
    }

    package init() { self.init(errorCode: .noError) }

    package init(from reader: inout ByteReader, version: Int16) throws(DecodeError) {
        self.init(errorCode: ErrorCode(rawValue: try reader.readInt16()), payload: try reader.readBytes(compact: false))
    }

    package func encode(into writer: inout ByteWriter, version: Int16) {
        writer.writeInt16(self.errorCode.rawValue)
        writer.writeBytes(self.payload, compact: false)
    }

    package func reportErrors(_ report: (ErrorCode) -> Void) { report(self.errorCode) }
}
