package import Core
import Messages
import Wire

/// The Envelope request that contains a forwarded request (KIP-590). The response is sent within its response.
package final class Envelope: Sendable {
    private let outer: Request
    /// The metadata of the controller; nil on a broker.
    private let metadata: PublishedMetadata?

    init(_ outer: Request, metadata: PublishedMetadata?) {
        self.outer = outer
        self.metadata = metadata
    }

    /// Whether a broker has received it. The request then comes from a user of the management API, and has passed no
    /// handler yet.
    package var isForBroker: Bool { self.metadata == nil }

    /// - Parameter splices: the parts of files within `innerFrame`, which are sent from their files.
    func answer(_ innerFrame: ByteSlice, splices: [ByteWriter.Splice] = []) {
        if let metadata = self.metadata {
            var response = ForwardedResponse()
            response.envelope.responseData = innerFrame
            response.metadataEndOffset = metadata.replayedEndOffset
            return self.outer.respond(response)
        }
        self.outer.respond(encodedBy: { writer in
            writer.writeCount(splices.reduce(innerFrame.count) { $0 + $1.region.count }, compact: true)
            for var splice in splices {
                splice.position += writer.count
                writer.splices.append(splice)
            }
            writer.writeRaw(innerFrame)
            writer.writeInt16(ErrorCode.noError.rawValue)
            writer.writeUnsignedVarint(0)
        })
    }

    package func refuse(_ error: ErrorCode) {
        self.outer.respond(EnvelopeResponse(error: error))
    }
}

/// An `EnvelopeRequest` whose response is read as a `ForwardedResponse`.
struct ForwardedRequest: KafkaRequest {
    typealias Response = ForwardedResponse

    static var apiKey: APIKey { EnvelopeRequest.apiKey }
    static var validVersions: ClosedRange<Int16> { EnvelopeRequest.validVersions }
    static var flexibleVersions: PartialRangeFrom<Int16> { EnvelopeRequest.flexibleVersions }

    var envelope = EnvelopeRequest()

    func encode(into writer: inout ByteWriter, version: Int16) { self.envelope.encode(into: &writer, version: version) }
}

extension ForwardedRequest {
    init(from reader: inout ByteReader, version: Int16) throws(DecodeError) {
        self.envelope = try EnvelopeRequest(from: &reader, version: version)
    }
}

/// An `EnvelopeResponse` with a tagged field that Kafka does not have, and that its brokers skip (KIP-482). It is not in
/// the schemas, which are Kafka's.
struct ForwardedResponse: KafkaResponse {
    static var validVersions: ClosedRange<Int16> { EnvelopeResponse.validVersions }
    static var flexibleVersions: PartialRangeFrom<Int16> { EnvelopeResponse.flexibleVersions }

    /// Far above the tags that Kafka counts up from 0.
    private static let endOffsetTag: UInt32 = 0x4150

    var envelope = EnvelopeResponse()
    /// The records of the request are below this offset of the metadata log. 0 if the controller is Kafka's.
    var metadataEndOffset: Offset = 0

    func encode(into writer: inout ByteWriter, version: Int16) {
        writer.writeNullableBytes(self.envelope.responseData, compact: true)
        writer.writeInt16(self.envelope.errorCode.rawValue)
        writer.writeUnsignedVarint(1)
        let start = writer.beginTaggedField(Self.endOffsetTag)
        writer.writeInt64(self.metadataEndOffset.rawValue)
        writer.endTaggedField(from: start)
    }

    func reportErrors(_ report: (ErrorCode) -> Void) { self.envelope.reportErrors(report) }
}

extension ForwardedResponse {
    init(from reader: inout ByteReader, version: Int16) throws(DecodeError) {
        self.envelope.responseData = try reader.readNullableBytes(compact: true)
        self.envelope.errorCode = ErrorCode(rawValue: try reader.readInt16())
        var fields = try reader.readTaggedFields()
        while let tag = try reader.nextTaggedField(&fields) {
            if tag == Self.endOffsetTag {
                self.metadataEndOffset = Offset(rawValue: try reader.readInt64())
            } else {
                try reader.skipTaggedField(fields)
            }
        }
    }
}
