/// A cause of a failure or of a refused promotion that has a remedy of its own. The raw values are stored, and are in JSON.
package enum MirrorCause: String, CaseIterable, Sendable {
    /// The source may have removed tombstones before they were copied.
    case missedTombstones = "missed_tombstones"
    /// The source has records before the start of the copy.
    case earlierStart = "earlier_start"
}
