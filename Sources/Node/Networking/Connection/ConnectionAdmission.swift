package import Core

/// Decides which connections a listener accepts, and when. Thread-safe.
package protocol ConnectionAdmission: Sendable {
    /// Whether `listener` can accept a connection now.
    func hasRoom(on listener: String) -> Bool

    /// How long `listener` must wait before it calls `acquire` for a new connection and accepts further ones.
    func arrived(on listener: String, now: Instant) -> Interval

    /// Counts a new connection of `listener` from `host`, unless it is rejected.
    func acquire(_ host: String, on listener: String, now: Instant) -> Admission

    /// A counted connection was closed.
    func release(_ host: String, on listener: String)
}

/// What becomes of a new connection.
package enum Admission: Hashable, Sendable {
    case accepted
    /// The connection is accepted, and one of another listener must be closed.
    case acceptedInPlaceOfAnother
    /// The address has reached its limit.
    case refused
    /// The address exceeds its creation rate. The connection must be closed after this time, which delays the next
    /// attempt of the client.
    case throttled(Interval)
}
