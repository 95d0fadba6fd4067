package import Core

/// A valid batch, and the changes to its header.
package struct ValidatedBatch: Sendable {
    package let batch: RecordBatchView
    /// The change of the timestamp.
    package let time: HeaderPatch.Time

    /// The largest timestamp of the stored batch, for the time index.
    package var maxTimestamp: Timestamp {
        switch self.time {
        case .unchanged: self.batch.header.maxTimestamp
        case .createTime(let max): max
        case .logAppendTime(let now): now
        }
    }

    /// The header changes for an append at `baseOffset`.
    package func patch(baseOffset: Offset, leaderEpoch: LeaderEpoch) -> HeaderPatch {
        HeaderPatch(baseOffset: baseOffset, leaderEpoch: leaderEpoch, time: self.time)
    }
}

/// The result of a successful validation.
package enum BatchVerdict: Sendable {
    /// The batch can be appended with a changed header.
    case append(ValidatedBatch)
    /// The topic uses another compression. Append the result of `BatchRewrite`.
    case rewrite(BatchRewrite)
}

/// A batch that must be compressed again before it is appended.
package struct BatchRewrite: Sendable {
    /// The received batch.
    package let original: ValidatedBatch
    package let setting: CompressionSetting
    /// The decompressed records.
    let records: ByteSlice
    /// The maximum batch size of the topic in bytes.
    let messageBytesMax: Int

    /// The size of the decompressed records, a measure for the duration of `run`.
    package var recordBytes: Int { self.records.count }

    /// Creates the batch with the compression of the topic. Throws `messageTooLarge` if it exceeds the maximum size.
    package func run(scratch: CompressionScratch) throws(RecordError) -> ValidatedBatch {
        var header = self.original.batch.header
        header.attributes.setCompression(self.setting.codec)
        let bytes = header.seal(
            over: try scratch.compress(self.records, setting: self.setting, reserved: RecordBatchHeader.size))
        guard bytes.count <= self.messageBytesMax else {
            throw BatchValidator.tooLarge(bytes.count, max: self.messageBytesMax)
        }
        return ValidatedBatch(batch: try RecordBatchView(at: bytes), time: self.original.time)
    }
}
