import Core
import Networking
import Testing

@testable import API
@testable import RecordsAPI

struct ReadCursorTests {
    private static let cursor = ReadCursor(
        topic: TopicID(KafkaUUID(high: 1, low: 2)), isBackward: true, isWholeTopic: false,
        positions: [
            .init(partition: 0, offset: -1, epoch: -1), .init(partition: 7, offset: 9_007_199_254_740_993, epoch: 3),
            .init(partition: PartitionIndex(.max), offset: Offset(.max), epoch: LeaderEpoch(.max)),
        ])

    private static func parsed(_ text: String) -> Result<ReadCursor, APIError> {
        Result { () throws(APIError) in try ReadCursor.input.value(of: Array("\"\(text)\"".utf8)) }
    }

    @Test("a cursor survives its text")
    func roundTrip() {
        #expect(Self.parsed(Self.cursor.text) == .success(Self.cursor))
    }

    @Test("a damaged cursor is refused, or has ascending partitions and no offset below -1")
    func damage() throws {
        let bytes = try #require(Base64.decode(url: Array(Self.cursor.text.utf8)))
        for index in bytes.indices {
            for byte: UInt8? in [nil, 0, 1, 0x7F, 0xFF] {
                var damaged = bytes
                if let byte { damaged[index] = byte } else { damaged.removeSubrange(index...) }
                switch Self.parsed(String(decoding: Base64.encode(url: damaged), as: UTF8.self)) {
                case .failure(let error): #expect(error.status == 400)
                case .success(let cursor):
                    #expect(
                        zip(cursor.positions, cursor.positions.dropFirst()).allSatisfy { $0.partition < $1.partition })
                    #expect(cursor.positions.allSatisfy { $0.offset >= -1 && $0.partition >= 0 })
                }
            }
        }
    }
}
