import Core
import Messages
import Wire

/// What an honest client met that it should not have.
struct HonestComplaint: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

/// How long an answer took.
struct AnswerWait {
    var seconds = 0.0
    var api = APIKey.produce
}

/// One connection that has to stand, for requests that are answered one by one.
final class HonestConnection {
    private let port: Int
    private var connection: RawConnection?
    private var correlationID: Int32 = 0
    /// The longest wait for an answer since it was last set.
    var longestWait = AnswerWait()

    /// An answer that takes longer is none, in seconds.
    private static let patience = 10.0

    init(port: Int) {
        self.port = port
    }

    func ask<Message: KafkaRequest>(_ message: Message, version: Int16) throws -> Message.Response {
        let connection = try self.connected()
        self.correlationID &+= 1
        var writer = ByteWriter()
        writer.writeInt16(Message.apiKey.rawValue)
        writer.writeInt16(version)
        writer.writeInt32(self.correlationID)
        writer.writeString("honest", compact: false)
        if APITable.requestHeaderVersion(for: Message.apiKey, version: version) >= 2 { writer.writeUnsignedVarint(0) }
        message.encode(into: &writer, version: version)
        let start = ContinuousClock.now
        guard connection.send(writer.finish().framed), let frame = connection.receive() else {
            throw HonestComplaint("no answer to \(Message.apiKey) after \((ContinuousClock.now - start).seconds) s")
        }
        let seconds = (ContinuousClock.now - start).seconds
        if seconds > self.longestWait.seconds { self.longestWait = AnswerWait(seconds: seconds, api: Message.apiKey) }
        var reader = ByteReader(frame)
        guard try reader.readInt32() == self.correlationID else {
            throw HonestComplaint("the answer to another request")
        }
        if APITable.responseHeaderVersion(for: Message.apiKey, version: version) >= 1 { try reader.skipTaggedFields() }
        return try Message.Response(from: &reader, version: version)
    }

    private func connected() throws -> RawConnection {
        if let connection = self.connection { return connection }
        guard let made = RawConnection(port: self.port, patience: Self.patience) else {
            throw HonestComplaint("no connection to port \(self.port)")
        }
        self.connection = made
        return made
    }
}

extension Duration {
    var seconds: Double { Double(self.components.seconds) + Double(self.components.attoseconds) / 1e18 }
}
