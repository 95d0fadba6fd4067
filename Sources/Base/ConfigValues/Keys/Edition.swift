/// The values of `apus.edition`. An edition selects defaults and disables nothing.
package enum Edition: String, Hashable, Sendable, CaseIterable {
    case basic
    case standard
    case professional

    /// The ceiling for a reserved rate, both in bytes per second.
    package func ceiling(reserved: Int64) -> Int64 {
        switch self {
        case .basic: reserved
        case .standard: 2 * reserved
        case .professional: max(2 * reserved, 1_024_000_000)
        }
    }

    /// The share of the time that the cluster should be available.
    package var availabilityPartsPerMillion: Int {
        switch self {
        case .basic: 995_000
        case .standard: 999_500
        case .professional: 999_900
        }
    }
}
