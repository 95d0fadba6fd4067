package import Core
import Messages
import Metadata
import Wire

/// The lifetimes of delegation tokens.
package struct DelegationTokenLimits: Hashable, Sendable {
    /// `delegation.token.max.lifetime.ms`: how long a token can be renewed, in milliseconds.
    package var lifetimeMax: Int64
    /// `delegation.token.expiry.time.ms`: how long a token is valid without renewal, in milliseconds.
    package var renewalMax: Int64
    /// `delegation.token.expiry.check.interval.ms`: how often expired tokens are removed.
    package var sweepInterval: Interval

    package init(lifetimeMax: Int64, renewalMax: Int64, sweepInterval: Interval) {
        self.lifetimeMax = lifetimeMax
        self.renewalMax = renewalMax
        self.sweepInterval = sweepInterval
    }

    /// `wanted` milliseconds, or the maximum if that is less or if the client requests no specific time.
    static func period(_ wanted: Int64, atMost limit: Int64) -> Int64 { wanted > 0 ? min(wanted, limit) : limit }
}
