import Core

/// A leader that answers nothing and closes nothing. After `silenceMax`, voters act as if the connection were lost.
/// Observers ask the other voters, and follow the old leader until one of them knows better.
extension RaftNode {
    /// How long the leader may delay the response to a fetch.
    var fetchMaxWait: Interval {
        min(self.configuration.fetchMaxWait, self.silence(over: 4) ?? self.configuration.fetchMaxWait)
    }

    /// When the leader counts as silent if it does not answer a fetch that is sent now.
    func silenceDeadline(of state: FollowerState, _ now: Instant) -> Instant {
        guard state.isHearingLeader, let silenceMax = self.silenceMax else { return state.silenceDeadline }
        return min(state.silenceDeadline, now + silenceMax)
    }

    mutating func noteSilence(_ state: FollowerState, _ now: Instant, _ effects: inout [RaftEffect]) {
        var state = state
        let pause = self.silence(over: 10)
        if let patience = self.silence(over: 2), let pause, now - state.silenceDeadline > pause {
            // This process was paused itself, and the leader may have been too.
            state.silenceDeadline = now + patience
        } else if let pause {
            self.silent = SilentVoter(id: state.leaderID, until: now + self.configuration.checkQuorumTimeout)
            state.silenceDeadline = self.mayStand ? .distantFuture : now + pause
            if self.mayStand { self.giveUpLeader(&state, now) } else { self.askOtherVoters(state, now, &effects) }
        } else {
            state.silenceDeadline = .distantFuture
        }
        self.role = .follower(state)
    }

    /// The former leader that has been silent lately. Elections and searches do not wait for it.
    func silentVoter(_ now: Instant) -> NodeID? { self.silent.flatMap { now < $0.until ? $0.id : nil } }

    /// The timeout of a search for the leader. Other voters may have fallen silent together with the last one.
    func discoveryTimeout(_ now: Instant) -> Interval {
        let timeout = self.configuration.requestTimeout
        return self.silentVoter(now) == nil ? timeout : min(timeout, self.silence(over: 4) ?? timeout)
    }

    private mutating func askOtherVoters(_ state: FollowerState, _ now: Instant, _ effects: inout [RaftEffect]) {
        guard !(self.mustFlushBeforeFetching && self.needsFlush) else { return }
        for voter in self.voters.others(than: self.localID)
        where voter.id != state.leaderID && !self.isWaiting(for: voter.id) {
            self.send(
                .fetch(self.fetch(maxWait: .zero)), to: voter.id, timeout: self.configuration.requestTimeout, now,
                &effects)
        }
    }

    private func silence(over divisor: Int64) -> Interval? {
        self.silenceMax.map { Interval(nanoseconds: $0.nanoseconds / divisor) }
    }
}
