package import Core

/// What a broker knows about itself and its peers. It sends this to the active controller with every beat.
package struct LivenessReport: Equatable, Sendable {
    /// A broker of which the sender is a witness.
    package struct Peer: Equatable, Sendable {
        package var id: NodeID
        package var epoch: BrokerEpoch
        /// The time since its last answer.
        package var silence: Interval

        package init(id: NodeID, epoch: BrokerEpoch, silence: Interval) {
            self.id = id
            self.epoch = epoch
            self.silence = silence
        }
    }

    package var broker: NodeID
    package var epoch: BrokerEpoch
    package var threshold: Threshold
    /// False if the operator has asked for patience with followers.
    package var allowsDemotion = true
    /// For how long the oldest probe of a log directory has been waiting.
    package var flushWait = Interval.zero
    /// The duration of the latest probe of the slowest log directory.
    package var flushTime = Interval.zero
    /// The longest of these two within the last ten thresholds at least.
    package var flushPeak = Interval.zero
    /// For how long a loop, the metadata thread or a writer has stood still. Measured only while a probe is late.
    package var loopStall = Interval.zero
    /// For how long probes of the object store have failed or waited.
    package var storeOutage = Interval.zero
    /// Whether a recent probe of the object store has succeeded.
    package var isStoreConfirmed = false
    package var peers: [Peer] = []
    /// Orders the reports of one process.
    package var beat: Int64 = 0
}

/// The controller's answer to a `LivenessReport`.
package struct LivenessAnswer: Equatable, Sendable {
    /// Another broker cannot use the object store, and the controller wants to know whether this one can.
    package var asksAboutStore: Bool
}
