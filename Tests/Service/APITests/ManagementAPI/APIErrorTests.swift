import API
import Core
import Testing

struct APIErrorTests {
    @Test(
        "A state that passes by itself does not blame the request",
        arguments: [.brokerNotAvailable, .leaderNotAvailable, .notLeaderOrFollower] as [ErrorCode])
    func passingStates(code: ErrorCode) {
        #expect(APIError(code, "").status == 503)
    }
}
