import ApusCore
import KafkaClient
import Testing

@Suite struct FetchErrorActionTests {
    @Test("Every fetch error has an action")
    func everyFetchErrorHasAnAction() {
        let expected: [(ErrorCode, FetchErrorAction)] = [
            (.noError, .proceed), (.offsetOutOfRange, .reset), (.notLeaderOrFollower, .findLeader),
            (.fencedLeaderEpoch, .findLeader), (.unknownLeaderEpoch, .findLeader), (.unknownTopicID, .findLeader),
            (.kafkaStorageError, .findLeader), (.offsetNotAvailable, .retry), (.corruptMessage, .retry),
            (.topicAuthorizationFailed, .fail), (.unsupportedVersion, .fail),
        ]
        for (code, decision) in expected { #expect(FetchErrorAction(code) == decision, "\(code)") }
    }
}
