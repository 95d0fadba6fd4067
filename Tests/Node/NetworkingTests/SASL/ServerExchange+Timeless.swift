import Core
import Networking

extension ServerExchange {
    /// For mechanisms whose credentials do not expire.
    mutating func receive(_ token: [UInt8]) -> ServerStep { self.receive(token, now: 0) }
}
