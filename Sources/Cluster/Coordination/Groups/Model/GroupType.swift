import Core

/// The group types, as returned by ListGroups version 5 and later.
package enum GroupType: String, Sendable {
    case classic
    case consumer
    case share
    case streams
}
