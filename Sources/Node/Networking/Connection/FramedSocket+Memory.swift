import EventLoop

/// Receiving within the limit of `RequestMemory`.
extension FramedSocket {
    /// Claims memory for an incomplete frame, or pauses reading until it may be received. Small frames need no claim, so that
    /// heartbeats and fetches do not wait behind large requests.
    func claimMemory(_ total: Int, received: ReceiveBuffer) {
        guard let memory = self.requestMemory, self.memoryClaim == nil, total > ReceiveSize.smallest else { return }
        let key = received.key(of: FrameScan.prefixBytes..<received.pending)
        // An earlier request may wait for one of another connection, so the frame must not hold memory meanwhile.
        guard self.owner?.mayReceive(key: key) != false else { return self.pause(.order) }
        let (claim, mustWait) = memory.claim(total) { self.lane.loop.execute { self.resume(.memory) } }
        self.memoryClaim = claim
        if mustWait { self.pause(.memory) }
    }

    func releaseMemory() {
        guard let claim = self.memoryClaim.take() else { return }
        self.requestMemory?.release(claim)
    }
}
