package import Core
package import Wire

/// Batches as a log of leader epoch 1 stores them.
package enum StoredBatches {
    /// Records with keys and values of one byte. A value of nil is a tombstone.
    package static func records(
        at offset: Offset, _ records: [(UInt8, UInt8?)], transactionOf producer: ProducerID? = nil
    ) throws -> ByteSlice {
        var options = Self.options(at: offset, producer)
        if producer != nil { options.baseSequence = 0 }
        var builder = RecordBatchBuilder(options)
        for (key, value) in records {
            builder.append(timestamp: 1, key: ByteSlice([key]), value: value.map { ByteSlice([$0]) })
        }
        let bytes = try builder.finish(scratch: CompressionScratch())
        return bytes ?? ByteSlice.empty
    }

    /// The end of a transaction.
    package static func marker(at offset: Offset, of producer: ProducerID, _ type: ControlRecordType) throws
        -> ByteSlice
    {
        var options = Self.options(at: offset, producer)
        options.isControl = true
        var builder = RecordBatchBuilder(options)
        builder.append(control: type, value: EndTransactionMarker(coordinatorEpoch: 1).encoded, timestamp: 1)
        let bytes = try builder.finish(scratch: CompressionScratch())
        return bytes ?? ByteSlice.empty
    }

    private static func options(at offset: Offset, _ producer: ProducerID?) -> RecordBatchBuilder.Options {
        var options = RecordBatchBuilder.Options()
        options.baseOffset = offset
        options.leaderEpoch = 1
        if let producer {
            options.producerID = producer
            options.producerEpoch = 0
            options.isTransactional = true
        }
        return options
    }
}
