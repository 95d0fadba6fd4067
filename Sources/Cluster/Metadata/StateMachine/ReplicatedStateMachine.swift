package import Core

/// A deterministic state machine whose state results from the records of a log.
///
/// Only `apply` changes replicated state. Commands are methods of the concrete type that return a `CommandResult`. They
/// may change volatile state (sessions, timers, pending requests), which is lost when the leader changes.
package protocol ReplicatedStateMachine: Sendable {
    associatedtype Record: Sendable
    associatedtype Failure: Error
    /// An action besides the response to a command, such as the response to a pending request or a request to another
    /// node. `Never` if there are no such actions.
    associatedtype Effect: Sendable

    /// Applies a record of the log to the state.
    ///
    /// - Parameters:
    ///   - record: the record, which is appended (on the leader) or committed (on other nodes).
    ///   - offset: the offset of the record. Offsets increase with each call.
    ///   - epoch: the leader epoch of the batch.
    /// - Throws: if the record is not valid for the current state. The state is then unchanged, and this node must
    ///   stop.
    mutating func apply(_ record: Record, at offset: Offset, epoch: LeaderEpoch) throws(Failure)

    /// When to call `tick` next; `.distantFuture` if nothing is scheduled.
    var nextDeadline: Instant { get }

    /// Does a limited part of the work that is due at `context.now`. The effects are executed when the records are
    /// committed.
    mutating func tick(_ context: MachineContext) -> CommandResult<Record, [Effect]>

    /// The records of a command or a tick could not be appended, and the callers receive `error`. Reverts the changes
    /// of volatile state. The returned effects are executed immediately.
    mutating func refused(_ records: [Record], _ error: ErrorCode, _ context: MachineContext) -> [Effect]
}

extension ReplicatedStateMachine {
    package mutating func refused(_ records: [Record], _ error: ErrorCode, _ context: MachineContext) -> [Effect] { [] }
}

/// The input of a command or a tick besides its parameters.
package struct MachineContext: Hashable, Sendable {
    /// The monotonic clock, for sessions and timers.
    package var now: Instant
    /// The wall clock, for stored timestamps.
    package var time: Timestamp
    /// The offset of the first returned record.
    package var appendOffset: Offset
    /// The epoch in which this node is leader of the log.
    package var leaderEpoch: LeaderEpoch

    package init(now: Instant, time: Timestamp, appendOffset: Offset, leaderEpoch: LeaderEpoch = .unknown) {
        self.now = now
        self.time = time
        self.appendOffset = appendOffset
        self.leaderEpoch = leaderEpoch
    }
}
