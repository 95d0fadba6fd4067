import Controller
import Core
import Messages
import Metadata
import Testing
import Wire

struct ScramCredentialTests {
    private typealias Outcome = (user: String, code: ErrorCode, message: String?)

    private func request(
        remove: [(String, Int8)] = [], set: [(String, Int8, Int32)] = []
    ) -> AlterUserScramCredentialsRequest {
        var request = AlterUserScramCredentialsRequest()
        request.deletions = remove.map { name, mechanism in
            var deletion = AlterUserScramCredentialsRequest.ScramCredentialDeletion()
            deletion.name = name
            deletion.mechanism = mechanism
            return deletion
        }
        request.upsertions = set.map { name, mechanism, iterations in
            var upsertion = AlterUserScramCredentialsRequest.ScramCredentialUpsertion()
            upsertion.name = name
            upsertion.mechanism = mechanism
            upsertion.iterations = iterations
            upsertion.salt = ByteSlice([1])
            upsertion.saltedPassword = ByteSlice([UInt8](repeating: 2, count: 32 * Int(max(1, mechanism))))
            return upsertion
        }
        return request
    }

    private func record(_ name: String, _ mechanism: Int8, _ iterations: Int32) -> MetadataRecord {
        var record = UserScramCredentialRecord()
        record.name = name
        record.mechanism = mechanism
        record.salt = ByteSlice([1])
        record.storedKey = ByteSlice([2, 3])
        record.serverKey = ByteSlice([2, 4])
        record.iterations = iterations
        return .userScramCredential(record)
    }

    private func removal(_ name: String, _ mechanism: Int8) -> MetadataRecord {
        var record = RemoveUserScramCredentialRecord()
        record.name = name
        record.mechanism = mechanism
        return .removeUserScramCredential(record)
    }

    private func alter(
        _ test: inout TestController, _ request: AlterUserScramCredentialsRequest
    ) throws -> (outcomes: [String], records: [MetadataRecord]) {
        let result = try test.run { controller, context in
            controller.alterUserScramCredentials(request, context: context) { upsertion in
                ([upsertion.saltedPassword.array[0], 3], [upsertion.saltedPassword.array[0], 4])
            }
        }
        let outcomes = result.response.results.map { "\($0.user): \($0.errorCode) \($0.errorMessage ?? "-")" }
        return (outcomes, result.records)
    }

    @Test("a salted password needs the length of its mechanism's hash", arguments: [(Int8(1), 1), (1, 64), (2, 32)])
    func passwordLength(mechanism: Int8, count: Int) throws {
        var test = try TestController()
        var request = self.request(set: [("alice", mechanism, 4096)])
        request.upsertions[0].saltedPassword = ByteSlice([UInt8](repeating: 2, count: count))
        let outcomes = try self.alter(&test, request).outcomes
        #expect(outcomes == ["alice: \(ErrorCode.unacceptableCredential) Invalid salted password length"])
    }

    @Test("credentials are set, replaced and removed, once per user and request")
    func changes() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0])
        let set = try self.alter(&test, self.request(set: [("alice", 1, 4096), ("bob", 2, 16384)]))
        #expect(set.outcomes == ["alice: \(ErrorCode.noError) -", "bob: \(ErrorCode.noError) -"])
        #expect(set.records == [self.record("alice", 1, 4096), self.record("bob", 2, 16384)])

        let again = try self.alter(&test, self.request(remove: [("bob", 2)], set: [("alice", 1, 8192)]))
        #expect(again.outcomes == ["bob: \(ErrorCode.noError) -", "alice: \(ErrorCode.noError) -"])
        #expect(again.records == [self.removal("bob", 2), self.record("alice", 1, 8192)])
        #expect(test.controller.image.scramCredentials.keys.sorted() == [.init(user: "alice", mechanism: 1)])
    }

    @Test("a name with other bytes is another user, even if the strings are equal")
    func equivalentName() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0])
        // The Kelvin sign is canonically equivalent to K.
        let name = "\u{212A}im"
        _ = try self.alter(&test, self.request(set: [("Kim", 1, 4096)]))
        #expect(test.controller.image.scramCredentials[.init(user: "Kim", mechanism: 1)] != nil)
        #expect(test.controller.image.scramCredentials[.init(user: name, mechanism: 1)] == nil)
        let both = try self.alter(&test, self.request(remove: [(name, 1)], set: [("Kim", 1, 8192)]))
        #expect(
            both.outcomes.map { Array($0.utf8) }
                == [
                    "\(name): \(ErrorCode.resourceNotFound) Attempt to delete a user credential that does not exist",
                    "Kim: \(ErrorCode.noError) -",
                ].map { Array($0.utf8) })
    }

    @Test("an invalid change is rejected only for its user")
    func refusals() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0])
        let result = try self.alter(
            &test,
            self.request(
                remove: [("absent", 1), ("twice", 1), ("strange", 3)],
                set: [
                    ("few", 1, 4095), ("many", 1, 16385), ("", 1, 4096), ("odd", 0, 4096), ("twice", 1, 4096),
                    ("both", 1, 4096), ("both", 2, 4096), ("fine", 1, 4096),
                ]))
        let twice = "\(ErrorCode.duplicateResource) A user credential cannot be altered twice in the same request"
        #expect(
            result.outcomes == [
                "absent: \(ErrorCode.resourceNotFound) Attempt to delete a user credential that does not exist",
                "twice: \(ErrorCode.resourceNotFound) Attempt to delete a user credential that does not exist",
                "strange: \(ErrorCode.unsupportedSASLMechanism) Unknown SCRAM mechanism",
                "few: \(ErrorCode.unacceptableCredential) Too few iterations",
                "many: \(ErrorCode.unacceptableCredential) Too many iterations",
                ": \(ErrorCode.unacceptableCredential) Username must not be empty",
                "odd: \(ErrorCode.unsupportedSASLMechanism) Unknown SCRAM mechanism",
                "both: \(twice)", "fine: \(ErrorCode.noError) -",
            ])
        #expect(result.records == [self.record("fine", 1, 4096)])
    }
}
