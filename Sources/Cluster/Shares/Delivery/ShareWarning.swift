/// The warnings by which a leader reports last attempts. The simulator's checks read them too.
package enum ShareWarning {
    /// A record has failed its last delivery.
    package static let givenUp = "a share group gives up a record at its limit of deliveries"
    /// Not all brokers have promised to hold back a member's records.
    package static let unconfirmed =
        "a last attempt goes to a member that may hold other records, because a broker does not answer; check the "
        + "inter-broker listeners"
}
