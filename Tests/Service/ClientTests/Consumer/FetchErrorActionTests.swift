import Client
import Core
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

    @Test("A consumer waits for no new epoch if the broker knows the current one and does not serve yet")
    func takeover() {
        let hints: [(leader: NodeID, epoch: LeaderEpoch)] = [(.none, 4), (.none, 3), (.none, .unknown), (2, 5)]
        let actions = hints.map { FetchErrorAction(.notLeaderOrFollower, askedEpoch: 4, hint: $0) }
        #expect(actions == [.awaitTakeover, .findLeader, .findLeader, .findLeader])
    }
}
