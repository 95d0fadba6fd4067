import CSystem
package import Core

/// An event loop without a thread. A scheduler runs its iterations in virtual time.
///
/// A turn is one iteration with the same order as on a real loop: ready sources, due timers, queued work, and the
/// iteration-end handlers.
extension EventLoop {
    /// Runs one iteration. The loop is the current one until this returns. Only for virtual loops, and never within
    /// another turn.
    ///
    /// - Returns: when the loop needs its next turn unless it is woken earlier: now if there is work, the deadline of
    ///   its earliest timer, or nil if it waits for `wake`.
    package func turn() -> Instant? {
        guard let host = self.clock.host else { preconditionFailure("a loop with a thread has no turns") }
        guard !self.confined.hasHalted else { return nil }
        self.beginTurn()
        self.confined.now = host.now
        self.dispatchSources()
        _ = self.iterate()
        self.endTurn()
        return self.nextTurn()
    }

    /// Whether the virtual loop was stopped.
    package var hasHalted: Bool { self.clock.host != nil && self.confined.hasHalted }

    private func dispatchSources() {
        for registration in self.takeSignals() { self.confined.watches.mayBeReady(registration) }
        for registration in self.confined.watches.takeCandidates() {
            guard !self.confined.hasHalted else { return }
            let seen = self.visible(registration)
            guard !seen.isEmpty else { continue }
            self.confined.registrations[registration]?.handler.descriptorReady(seen)
            // Events are repeated until they are handled.
            if !self.visible(registration).isEmpty { self.confined.watches.mayBeReady(registration) }
        }
    }

    /// The current events of a registration.
    private func visible(_ registration: Registration) -> Readiness {
        guard let entry = self.confined.registrations[registration], let source = self.confined.watches[registration]
        else { return [] }
        return source.readiness.intersection(Readiness(rawValue: entry.interest.rawValue).union(.broken))
    }

    private func nextTurn() -> Instant? {
        guard !self.confined.hasHalted else { return nil }
        guard !self.confined.hasWork, self.confined.iterationEndHandlers.isEmpty,
            !self.confined.watches.hasCandidates, self.beginWait()
        else { return self.confined.now }
        return self.confined.timers.earliest
    }

    /// Watches `source` and retains it and `handler` until `deregister`. Only in a turn of a virtual loop.
    package func register(
        _ source: any VirtualSource, for interest: Interest, handler: any ReadinessHandler
    ) -> Registration {
        self.assertInEventLoop()
        precondition(self.clock.host != nil, "a loop with a thread cannot watch virtual sources")
        let entry = RegistrationTable.Entry(handler: handler, descriptor: -1, interest: interest)
        let registration = self.confined.registrations.insert(entry)
        self.confined.watches.add(source, as: registration)
        self.confined.watches.mayBeReady(registration)
        return registration
    }

    /// Makes the loop check the source of `registration`, which may be ready. May be called from anywhere.
    package func signal(_ registration: Registration) {
        if self.isInEventLoop {
            self.confined.watches.mayBeReady(registration)
        } else {
            self.post(registration)
        }
    }
}
