import Core
import Replication
import Testing

struct SkippingFollowersTests {
    @Test("A follower that cannot read the store keeps the leader's segments for 30 seconds in ten minutes")
    func bounded() {
        var followers = SkippingFollowers()
        let kept = [0, 29, 30, 599, 600, 601].map { (seconds: Int64) in
            followers.sentToStore(3)
            return followers.needSegments(outOfSync: [3], at: Timestamp(rawValue: seconds * 1000))
        }
        #expect(kept == [true, true, false, false, false, true])
    }

    @Test("Nothing is kept for a follower that is in sync again, or that was not sent to the store")
    func inSync() {
        var followers = SkippingFollowers()
        followers.sentToStore(3)
        let kept = [[2], [2, 3]].map { followers.needSegments(outOfSync: $0, at: Timestamp(rawValue: 0)) }
        #expect(kept == [false, false])
    }
}
