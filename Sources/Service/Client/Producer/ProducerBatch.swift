package import Core
package import Wire

/// Records of one partition that are sent together.
///
/// States: filling -> sealed (`seal`, at the first attempt) -> sealed again (`restamp`).
package final class ProducerBatch {
    let began: Instant
    private(set) var recordCount = 0
    /// The size before compression, which counts towards the producer's memory.
    private(set) var bytes = 0
    /// Whether the batch accepts no more records.
    package var isClosed = false
    private var builder: RecordBatchBuilder?
    private(set) var sealed: ByteSlice?
    var attempts = 0
    /// Whether an attempt may have been stored.
    var isUncertain = false
    /// The broker's message for the latest attempt, which explains a timeout.
    var lastMessage: String?

    package init(began: Instant, compression: CompressionSetting, capacity: Int) {
        self.began = began
        var options = RecordBatchBuilder.Options()
        options.compression = compression
        self.builder = RecordBatchBuilder(options, capacity: capacity)
    }

    /// The maximum size of a record in addition to key and value.
    static let recordOverhead = 32

    package func append(
        timestamp: Timestamp, key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?,
        headers: [RecordHeader] = []
    ) {
        precondition(self.builder != nil && !self.isClosed, "the batch was already closed")
        if headers.isEmpty {
            self.builder?.append(timestamp: timestamp, key: key, value: value)
        } else {
            self.builder?.append(
                timestamp: timestamp, key: key.map { ByteSlice(copying: $0) },
                value: value.map { ByteSlice(copying: $0) }, headers: headers)
        }
        self.recordCount += 1
        self.bytes = self.builder?.uncompressedSize ?? 0
    }

    /// The encoded batch with the producer's identity. Created on the first call.
    package func seal(_ identity: ProducerIdentity?, scratch: CompressionScratch) throws(RecordError) -> ByteSlice {
        if let sealed = self.sealed { return sealed }
        self.isClosed = true
        guard var builder = self.builder.take() else { preconditionFailure("the batch was already sealed") }
        if let identity {
            builder.setProducer(identity.id, epoch: identity.epoch, baseSequence: identity.nextSequence)
        }
        guard let bytes = try builder.finish(scratch: scratch) else {
            preconditionFailure("the batch has no records")
        }
        self.sealed = bytes
        return bytes
    }

    /// Changes the producer's identity in a batch that no broker has stored.
    package func restamp(_ identity: ProducerIdentity) throws(RecordError) {
        guard let sealed = self.sealed else { return }
        self.sealed = try RecordBatchView(at: sealed).restamped(
            identity.id, epoch: identity.epoch, baseSequence: identity.nextSequence)
    }
}
