package import ApusCore
import BrokerReports
package import KafkaPrimitives

/// What a broker knows about itself and its peers. It sends this to the active controller with every beat.
package struct LivenessReport: Equatable, ReportPart {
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
    /// For how long an event loop has not run. Measured only while a probe is late.
    package var loopStall = Interval.zero
    /// For how long probes of the object store have failed or waited.
    package var storeOutage = Interval.zero
    /// Whether a recent probe of the object store has succeeded.
    package var isStoreConfirmed = false
    package var peers: [Peer] = []

    private static let peerBytes = 16

    package init(broker: NodeID, epoch: BrokerEpoch, threshold: Threshold) {
        self.broker = broker
        self.epoch = epoch
        self.threshold = threshold
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.broker = NodeID(try reader.readInt32())
        self.epoch = BrokerEpoch(try reader.readInt64())
        self.threshold = Threshold(try reader.readInterval())
        self.allowsDemotion = try reader.readBoolean()
        self.flushWait = try reader.readInterval()
        self.flushTime = try reader.readInterval()
        self.flushPeak = try reader.readInterval()
        self.loopStall = try reader.readInterval()
        self.storeOutage = try reader.readInterval()
        self.isStoreConfirmed = try reader.readBoolean()
        for _ in 0..<(try reader.readArrayCount(compact: true, elementSizeMin: Self.peerBytes) ?? 0) {
            self.peers.append(
                Peer(
                    id: NodeID(try reader.readInt32()), epoch: BrokerEpoch(try reader.readInt64()),
                    silence: try reader.readInterval()))
        }
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt32(self.broker.rawValue)
        writer.writeInt64(self.epoch.rawValue)
        writer.write(self.threshold.interval)
        writer.writeBoolean(self.allowsDemotion)
        for time in [self.flushWait, self.flushTime, self.flushPeak, self.loopStall, self.storeOutage] {
            writer.write(time)
        }
        writer.writeBoolean(self.isStoreConfirmed)
        writer.writeCount(self.peers.count, compact: true)
        for peer in self.peers {
            writer.writeInt32(peer.id.rawValue)
            writer.writeInt64(peer.epoch.rawValue)
            writer.write(peer.silence)
        }
    }
}

/// The controller's answer to a `LivenessReport`.
package struct LivenessAnswer: Equatable, ReportPart {
    /// Another broker cannot use the object store, and the controller wants to know whether this one can.
    package var asksAboutStore: Bool

    package init(asksAboutStore: Bool) {
        self.asksAboutStore = asksAboutStore
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.asksAboutStore = try reader.readBoolean()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeBoolean(self.asksAboutStore)
    }
}

extension ByteWriter {
    /// In microseconds, so up to 71 minutes.
    fileprivate mutating func write(_ interval: Interval) {
        self.writeUInt32(UInt32(clamping: interval.nanoseconds / 1000))
    }
}

extension ByteReader {
    fileprivate mutating func readInterval() throws(DecodeError) -> Interval {
        .microseconds(Int64(try self.readUInt32()))
    }
}
