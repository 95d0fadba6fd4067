package import Core
package import Metadata
package import Networking
import Synchronization

/// Connection limits with Kafka's semantics: in total (`max.connections`), per listener (the listener's
/// `max.connections`), and per address (`max.connections.per.ip`, `max.connections.per.ip.overrides`).
///
/// The listeners of a broker share one instance. If the total or listener limit is reached, clients wait in the
/// backlog. Connections above the limit of an address are rejected. The protected listener can exceed the total limit:
/// for each such connection, a connection of another listener is closed.
///
/// It also limits the rate of new connections (`max.connection.creation.rate` and the quotas of addresses): see
/// `ConnectionRates`.
package final class ConnectionBudget: ConnectionAdmission {
    package struct Limits: Equatable, Sendable {
        package var total = Int.max
        /// The limits by listener name.
        package var byListener: [String: Int] = [:]
        package var perAddress = Int.max
        /// The limits by numeric address.
        package var byAddress: [String: Int] = [:]
        /// The inter-broker listener, if clients use another one.
        package var protectedListener: String?
        package var rates = ConnectionRates.Limits()
    }

    private struct State {
        var limits: Limits
        var rates: ConnectionRates
        var total = 0
        var byListener: [String: Int] = [:]
        var byAddress: [String: Int] = [:]
    }

    private let state: Mutex<State>

    package init(_ limits: Limits, windows: QuotaWindows = .standard) {
        var rates = ConnectionRates(windows: windows)
        rates.limits = limits.rates
        self.state = Mutex(State(limits: limits, rates: rates))
    }

    /// The current limits. Existing connections are not closed when they change.
    package var limits: Limits {
        get { self.state.withLock { $0.limits } }
        set {
            self.state.withLock { state in
                state.limits = newValue
                state.rates.limits = newValue.rates
            }
        }
    }

    /// The number of open connections.
    package var count: Int { self.state.withLock { $0.total } }

    /// Whether `listener` can accept a connection now.
    package func hasRoom(on listener: String) -> Bool {
        self.state.withLock { state in
            guard state.byListener[listener, default: 0] < state.limits.byListener[listener, default: .max] else {
                return false
            }
            return state.total < state.limits.total || listener == state.limits.protectedListener
        }
    }

    /// Counts a new connection of `listener` towards the creation rates.
    ///
    /// - Returns: how long the listener must wait before it calls `acquire` and accepts further connections.
    package func arrived(on listener: String, now: Instant) -> Interval {
        self.state.withLock { state in
            let countsForAll = listener != state.limits.protectedListener
            return state.rates.arrived(on: listener, countsForAll: countsForAll, now: now)
        }
    }

    /// Counts a new connection of `listener` from `host`, unless it is rejected.
    package func acquire(_ host: String, on listener: String, now: Instant) -> Admission {
        self.state.withLock { state in
            let wait = state.rates.arrived(
                from: host, on: listener, countsForAll: listener != state.limits.protectedListener, now: now)
            guard wait == .zero else { return .throttled(wait) }
            let fromHost = state.byAddress[host, default: 0]
            guard fromHost < state.limits.byAddress[host] ?? state.limits.perAddress else { return .refused }
            state.total += 1
            state.byAddress[host] = fromHost + 1
            state.byListener[listener, default: 0] += 1
            let isTooMany = state.total > state.limits.total && listener == state.limits.protectedListener
            return isTooMany ? .acceptedInPlaceOfAnother : .accepted
        }
    }

    /// A counted connection was closed.
    package func release(_ host: String, on listener: String) {
        self.state.withLock { state in
            guard let fromHost = state.byAddress[host], let onListener = state.byListener[listener] else {
                preconditionFailure("the connection was not counted")
            }
            state.total -= 1
            state.byAddress[host] = fromHost == 1 ? nil : fromHost - 1
            state.byListener[listener] = onListener == 1 ? nil : onListener - 1
        }
    }
}
