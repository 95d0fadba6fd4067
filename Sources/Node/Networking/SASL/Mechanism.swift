/// The supported SASL mechanisms with their registered names.
package enum Mechanism: String, Hashable, Sendable, CaseIterable {
    case plain = "PLAIN"
    case scramSHA256 = "SCRAM-SHA-256"
    case scramSHA512 = "SCRAM-SHA-512"
    /// Kerberos.
    case gssapi = "GSSAPI"
    /// Tokens of an identity provider.
    case oauthBearer = "OAUTHBEARER"

    /// The mechanisms with user name and password.
    package static let withPassword: [Mechanism] = [.plain, .scramSHA256, .scramSHA512]

    /// The hash function of a SCRAM mechanism; nil for other mechanisms.
    package var scram: ScramFunction? {
        switch self {
        case .plain, .gssapi, .oauthBearer: nil
        case .scramSHA256: .sha256
        case .scramSHA512: .sha512
        }
    }
}
