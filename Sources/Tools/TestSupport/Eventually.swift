import Glibc

/// Only a test that fails waits for this long.
private let waitMax = Duration.seconds(60)

/// Blocks until `condition` is true, and evaluates it at most once a millisecond.
///
/// - Returns: false if it is still false after a minute.
package func eventually(_ condition: () throws -> Bool) rethrows -> Bool {
    let deadline = ContinuousClock.now + waitMax
    while try !condition() {
        guard ContinuousClock.now < deadline else { return false }
        usleep(1000)
    }
    return true
}
