package import Core
package import Wire

/// The configuration of a producer. The names are similar to Kafka's.
package struct ProducerConfiguration: Sendable {
    /// The required acknowledgements: `acks`.
    package enum Acknowledgement: Int16, Hashable, Sendable, CaseIterable {
        /// None: a batch counts as stored when it was sent.
        case none = 0
        case leader = 1
        /// All in-sync replicas.
        case all = -1
    }

    package var acknowledgement = Acknowledgement.all
    /// Prevents duplicates and reordering: `enable.idempotence`. Requires `acks=all`.
    package var isIdempotent = true
    /// The maximum size of a batch before compression: `batch.size`.
    package var batchBytesMax = 64 << 10
    /// How long a batch waits for more records: `linger.ms`.
    package var linger = Interval.zero
    package var compression = CompressionSetting(.none)
    /// The maximum size of all batches in a request, unless a single batch is larger: `max.request.size`.
    package var requestBytesMax = 1 << 20
    /// `max.in.flight.requests.per.connection`. A partition is never in two of them.
    package var requestsInFlightMax = 5
    /// The approximate memory for unfinished batches: `buffer.memory`.
    package var bufferedBytesMax = 32 << 20
    /// The time after which a batch fails: `delivery.timeout.ms`.
    package var deliveryTimeout = Interval.seconds(120)
    /// How long a leader waits for the replicas: `request.timeout.ms` of Kafka's producer.
    package var acknowledgementTimeout = Interval.seconds(30)
    /// The delay before a rejected batch is sent again: `retry.backoff.ms`.
    package var retryBackoff = Interval.milliseconds(20)

    /// The maximum of `batchBytesMax`.
    package static let batchBytesLimit = 16 << 20

    package init() {}

    /// Validates the configuration.
    ///
    /// - Throws: `invalidArgument`.
    func checked() throws(ClientError) -> ProducerConfiguration {
        if self.isIdempotent, self.acknowledgement != .all {
            throw ClientError(.invalidArgument, "an idempotent producer requires acks=all")
        }
        guard (1...Self.batchBytesLimit).contains(self.batchBytesMax), self.requestBytesMax > 0,
            self.requestsInFlightMax > 0,
            self.bufferedBytesMax >= self.batchBytesMax
        else { throw ClientError(.invalidArgument, "the batch size, request size and buffer size are inconsistent") }
        return self
    }
}
