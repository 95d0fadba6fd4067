package import Core

/// The connections of one lane. `TransferLoop` documents the members, and tests replace it.
package protocol S3Transport: Sendable {
    var lastProgress: Instant { get }

    func send(
        after delay: Interval, _ request: @escaping @Sendable () -> WebRequest,
        completion: @escaping @Sendable (TransferLoop.Outcome) -> Void)

    func stop()
}

extension TransferLoop: S3Transport {}
