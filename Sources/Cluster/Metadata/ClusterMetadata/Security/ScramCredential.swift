import Core

/// The SCRAM credential of a user for one mechanism (KIP-554). The bytes are secret and must not be logged.
package struct ScramCredential: Hashable, Sendable {
    package var salt: [UInt8]
    package var storedKey: [UInt8]
    package var serverKey: [UInt8]
    package var iterations: Int32

    /// Kafka's ids of the mechanisms.
    package static let mechanisms: ClosedRange<Int8> = 1...2
    /// Kafka's limits for iterations.
    package static let iterationsMin: Int32 = 4096
    package static let iterationsMax: Int32 = 16384

    /// A user and the id of the mechanism (1 SHA-256, 2 SHA-512). Names are compared byte by byte, like principals:
    /// otherwise a user could authenticate with an equivalent name to which no ACL applies.
    package struct Key: Hashable, Sendable, Comparable {
        package var user: String
        package var mechanism: Int8

        package init(user: String, mechanism: Int8) {
            self.user = user
            self.mechanism = mechanism
        }

        package static func == (lhs: Key, rhs: Key) -> Bool {
            lhs.mechanism == rhs.mechanism && ExactText(lhs.user) == ExactText(rhs.user)
        }

        package func hash(into hasher: inout Hasher) {
            hasher.combine(self.mechanism)
            hasher.combine(ExactText(self.user))
        }

        package static func < (lhs: Key, rhs: Key) -> Bool {
            (lhs.mechanism, ExactText(lhs.user)) < (rhs.mechanism, ExactText(rhs.user))
        }
    }
}
