package import Core
import Synchronization

/// The keys of an issuer. They are refreshed when they are old or when a token refers to an unknown key. The refresh is
/// asynchronous, and authentication continues with the current keys, also if it fails.
package final class KeySource: Sendable {
    private struct State {
        var keys: VerificationKeySet?
        var isReading = false
        /// The earliest time of the next refresh.
        var nextReading = Instant(nanoseconds: .min)
        /// When the keys must be refreshed because of their age.
        var refresh = Instant.distantFuture
        /// The delay after the last refresh if it has failed.
        var backoff = Interval.zero
    }

    private let state: Mutex<State>
    private let refreshInterval: Interval
    private let retryInterval: Interval
    private let retryIntervalMax: Interval
    private let clock: @Sendable () -> Instant
    private let read: @Sendable (@escaping @Sendable (VerificationKeySet?) -> Void) -> Void

    /// - Parameters:
    ///   - keys: the current keys, if they were read already.
    ///   - retryInterval: the least time between two refreshes. After failures it doubles up to `retryIntervalMax`,
    ///     unless a token refers to an unknown key.
    ///   - clock: a monotonic clock, because the wall clock may be set back.
    ///   - read: reads the keys on a thread that may block, and passes them to its callback, or nil if it fails. It must
    ///     not call the callback before it returns.
    package init(
        keys: VerificationKeySet? = nil, refreshInterval: Interval, retryInterval: Interval,
        retryIntervalMax: Interval = .zero, clock: @escaping @Sendable () -> Instant,
        read: @escaping @Sendable (@escaping @Sendable (VerificationKeySet?) -> Void) -> Void
    ) {
        self.refreshInterval = refreshInterval
        self.retryInterval = retryInterval
        self.retryIntervalMax = max(retryInterval, retryIntervalMax)
        self.state = Mutex(keys == nil ? State() : State(keys: keys, refresh: clock() + refreshInterval))
        self.clock = clock
        self.read = read
    }

    /// Refreshes the keys, unless this is in progress or was done recently.
    package func refresh() {
        let now = self.clock()
        let mayRead = self.state.withLock { state in
            guard !state.isReading, now >= state.nextReading else { return false }
            state.isReading = true
            state.nextReading = now + self.retryInterval
            return true
        }
        guard mayRead else { return }
        self.read { keys in
            self.state.withLock { state in
                state.isReading = false
                guard let keys else {
                    state.backoff = min(max(self.retryInterval, state.backoff + state.backoff), self.retryIntervalMax)
                    state.refresh = now + state.backoff
                    return
                }
                state.keys = keys
                state.backoff = .zero
                state.refresh = now + self.refreshInterval
            }
        }
    }

    /// Refreshes the keys if they are old. Call it regularly, so that a withdrawn key ends without a login.
    package func refreshIfOld() {
        let now = self.clock()
        if self.state.withLock({ $0.refresh <= now }) { self.refresh() }
    }

    func hasSigned(_ token: WebToken) -> Bool {
        let now = self.clock()
        let (keys, isOld) = self.state.withLock { ($0.keys, $0.refresh <= now) }
        if isOld || keys?.knows(token) != true { self.refresh() }
        return keys?.hasSigned(token) == true
    }
}
