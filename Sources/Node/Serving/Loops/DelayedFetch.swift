/// A fetch request that waits on a `ServingLoop`. Called on that loop.
package protocol DelayedFetch: AnyObject {
    /// Partitions of the request have changed. It may be called several times with the same `round`.
    func wake(inRound round: UInt64)

    /// Responds with the data available now.
    func answerSoon()

    /// Responds now if the request is a follower's.
    func releaseFollower()
}
