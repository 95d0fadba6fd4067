import Core
import Messages
import Wire

/// The group members and transactional producers in the responses of the nodes.
///
/// Requests with these ids reach more code. For example, an offset commit is accepted only for the current generation
/// of the group, and EndTxn only for the current producer.
struct LearnedIdentities {
    struct Member {
        var group: String
        var id = ""
        var generation: Int32 = -1
    }

    struct Producer {
        var transactionalID: String
        var id = ProducerID.none
        var epoch = ProducerEpoch.none
    }

    /// The last known member of each group and transactional id.
    private(set) var members = Self.names.map { Member(group: $0) }
    private(set) var producers = Self.names.map { Producer(transactionalID: $0) }
    /// Requests whose responses contain ids, by correlation id.
    private var asked: [Int32: ByteSlice] = [:]

    private static let names = ["fuzz-a", "fuzz-b", "fuzz-c"]
    /// The maximum number of these requests, because many get no response.
    private static let askedMax = 100

    mutating func note(_ request: ByteSlice, _ api: APIKey) {
        guard api == .joinGroup || api == .initProducerId else { return }
        if self.asked.count >= Self.askedMax { self.asked = [:] }
        do throws(DecodeError) {
            var reader = ByteReader(request)
            _ = try reader.readInt32()
            self.asked[try reader.readInt32()] = request
        } catch {
            // The generator truncated the request, so there is no response.
        }
    }

    mutating func learn(from answer: ByteSlice) {
        do throws(DecodeError) {
            var reader = ByteReader(answer)
            guard let request = self.asked.removeValue(forKey: try reader.readInt32()) else { return }
            try self.learn(from: &reader, to: request)
        } catch {
            // The request was modified, so its response cannot be decoded.
        }
    }

    private mutating func learn(from answer: inout ByteReader, to request: ByteSlice) throws(DecodeError) {
        var reader = ByteReader(request)
        let key = APIKey(rawValue: try reader.readInt16())
        let version = try reader.readInt16()
        _ = try reader.readInt32()
        _ = try reader.readNullableString(compact: false)
        guard key == .joinGroup || key == .initProducerId else { return }
        if APITable.requestHeaderVersion(for: key, version: version) >= 2 { try reader.skipTaggedFields() }
        if APITable.responseHeaderVersion(for: key, version: version) >= 1 { try answer.skipTaggedFields() }
        if key == .joinGroup {
            let group = try JoinGroupRequest(from: &reader, version: version).groupId
            let told = try JoinGroupResponse(from: &answer, version: version)
            guard let place = self.members.firstIndex(where: { $0.group == group }) else { return }
            self.members[place].id = told.errorCode == .unknownMemberID ? "" : told.memberId
            self.members[place].generation = told.generationId
        } else {
            let id = try InitProducerIdRequest(from: &reader, version: version).transactionalId
            let told = try InitProducerIdResponse(from: &answer, version: version)
            guard told.errorCode == .noError, let place = self.producers.firstIndex(where: { $0.transactionalID == id })
            else { return }
            self.producers[place].id = told.producerId
            self.producers[place].epoch = told.producerEpoch
        }
    }
}
