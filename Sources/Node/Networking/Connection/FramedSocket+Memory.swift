import Core
import System

/// Receiving within the limit of `RequestMemory`.
extension FramedSocket {
    /// How long a request may hold memory that others wait for: the default of `request.timeout.ms`, after which its client
    /// has given up.
    private static let claimTimeMax = Interval.seconds(30)

    /// Claims memory for an incomplete frame, or pauses reading until it may be received. Small frames need no claim, so that
    /// heartbeats and fetches do not wait behind large requests.
    func claimMemory(_ total: Int, received: ReceiveBuffer) {
        guard let memory = self.requestMemory, self.memoryClaim == nil, total > ReceiveSize.smallest else { return }
        let key = received.key(of: FrameScan.prefixBytes..<received.pending)
        // An earlier request may wait for one of another connection, so the frame must not hold memory meanwhile.
        guard self.owner?.mayReceive(key: key) != false else { return self.pause(.order) }
        let (claim, mustWait) = memory.claim(total, for: self.account) {
            self.lane.loop.execute {
                self.renewClaim()
                self.resume(.memory)
            }
        }
        self.memoryClaim = claim
        if mustWait { self.pause(.memory) } else { self.renewClaim() }
    }

    /// The frame is still incomplete at `claimDeadline`. The peer is not to blame while this node does not read.
    func claimExpired() {
        guard self.pauses.isSubset(of: .output), self.requestMemory?.hasWaitingClaims == true else {
            return self.renewClaim()
        }
        self.close(.requested("the request was not complete after 30 s, while other requests waited for its memory"))
    }

    func releaseMemory() {
        guard let claim = self.memoryClaim.take() else { return }
        self.claimDeadline = .distantFuture
        self.requestMemory?.release(claim)
    }

    private func renewClaim() {
        guard self.memoryClaim != nil else { return }
        self.claimDeadline = self.lane.loop.now + Self.claimTimeMax
        self.lane.deadlineChanged(self)
    }
}
