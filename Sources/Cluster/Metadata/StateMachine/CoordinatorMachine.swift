package import Core
package import Wire

/// The state machine of one partition of an internal topic: the groups of `__consumer_offsets-7`, or the transactional
/// ids of `__transaction_state-3`.
///
/// Transitions: created -> loading (`apply` for each record of the log, in order) -> active (`activated`, then commands
/// and ticks) -> removed when another broker becomes leader of the partition. The runtime then answers all pending
/// requests.
package protocol CoordinatorMachine: ReplicatedStateMachine
where Record: CoordinatorRecord, Effect: CoordinatorEffect, Failure == Never {
    /// The log is loaded and this broker is leader of the partition. Session timers start and incomplete work
    /// continues.
    mutating func activated(_ context: MachineContext) -> CommandResult<Record, [Effect]>
}

/// Identifies a request that the state machine answers immediately or later. The runtime knows its connection.
package struct CallID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(rawValue: UInt64) {
        self.rawValue = rawValue
    }

    package static func < (lhs: CallID, rhs: CallID) -> Bool { lhs.rawValue < rhs.rawValue }
}

/// An action that a coordinator requests, usually the response to the current request or to a pending one.
package protocol CoordinatorEffect: Sendable {
    /// The response type of all requests.
    associatedtype Answer: Sendable

    /// The response and its request, so that the runtime can return an error if the records are lost; nil for other
    /// actions.
    var answer: (call: CallID, answer: Answer)? { get }
}

/// A record of an internal topic: a key, and a value or a tombstone.
///
/// Some records belong to a producer's transaction, which a later `marker` commits or aborts.
package protocol CoordinatorRecord: Sendable {
    /// The producer whose transaction contains the record; nil for a non-transactional record. Records of a transaction
    /// are appended in a separate batch.
    var producer: TransactionalProducer? { get }

    /// Encodes the record in Kafka's format. Not called for a marker.
    ///
    /// - Throws: if a value is too long for its field. None of the command's records are then appended.
    func encoded() throws(UnstorableValue) -> EncodedRecord

    /// Decodes a stored record.
    ///
    /// - Returns: nil for an unknown record type, which is skipped.
    /// - Throws: if the value of a known type cannot be decoded. The partition cannot be loaded in this case.
    static func decode(
        _ record: EncodedRecord, producer: TransactionalProducer?
    ) throws(DecodeError) -> Self?

    /// The end of a producer's transaction in this partition; nil if the topic has no transactions.
    static func marker(_ producer: TransactionalProducer, isCommit: Bool) -> Self?
}

/// The producer id and epoch of a transactional batch.
package struct TransactionalProducer: Hashable, Sendable {
    package var id: ProducerID
    package var epoch: ProducerEpoch

    package init(id: ProducerID, epoch: ProducerEpoch) {
        self.id = id
        self.epoch = epoch
    }
}

/// The key and value of a stored record; a tombstone has no value.
package struct EncodedRecord: Hashable, Sendable {
    package var key: ByteSlice
    package var value: ByteSlice?

    package init(key: ByteSlice, value: ByteSlice?) {
        self.key = key
        self.value = value
    }
}

/// A value is too long for its field.
package struct UnstorableValue: Error, Hashable, Sendable {
    package var field: String

    package init(field: String) {
        self.field = field
    }
}
