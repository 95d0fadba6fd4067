import TestSupport
import Testing

/// Waits until `condition` is true, and fails the test after a timeout.
func poll(until what: Comment, sourceLocation: SourceLocation = #_sourceLocation, _ condition: () -> Bool) {
    if !eventually(condition) { Issue.record("waited in vain: \(what)", sourceLocation: sourceLocation) }
}
