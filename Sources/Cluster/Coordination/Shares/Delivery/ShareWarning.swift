/// The warnings by which a leader reports failed records. The simulator's checks read them too.
package enum ShareWarning {
    /// A record has failed its last delivery in a group without a dead-letter topic.
    package static let givenUp = "a job has used up its deliveries; see 'apus groups dead-letters'"
    /// Dead letters cannot be written.
    package static let lettersWait = "records of a share group wait for their dead letters"
    /// The group copies records, but some letters have only their headers.
    package static let copyOmitted =
        "dead letters lack the copy of their record; their header __dlq.errors.apus.copy has the reason"
    /// Not all brokers have promised to hold back a member's records.
    package static let unconfirmed =
        "a last attempt goes to a member that may hold other records, because a broker does not answer; check the "
        + "inter-broker listeners"
}
