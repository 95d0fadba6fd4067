import Core

extension RecordInspection {
    /// The error for an outcome other than `passed`, with all rejected records and Kafka's messages.
    func error(for outcome: Outcome, records: ByteSlice) -> RecordError {
        switch outcome {
        case .passed:
            preconditionFailure("valid records have no error")
        case .malformed(let index, let reason):
            return RecordError(.invalidRecord, "Record \(index) of the batch \(reason.rawValue)")
        case .rejected:
            return self.rejection(of: records)
        }
    }

    /// Checks the records again and lists those that break a rule of the topic.
    private func rejection(of records: ByteSlice) -> RecordError {
        var rejections: [RecordError.Rejection] = []
        var hasInvalidTimestamp = false
        var total = 0
        var iterator = RecordIterator(header: self.header, uncompressedRecords: records)
        var index: Int32 = 0
        do {
            while let record = try iterator.next() {
                if let fault = self.fault(of: record) {
                    if fault != .missingKey { hasInvalidTimestamp = true }
                    total += 1
                    // Only these messages are created: a batch may have 100,000 rejected records.
                    if rejections.count < RecordError.rejectionCountMax {
                        rejections.append(RecordError.Rejection(index: index, message: self.message(fault, record)))
                    }
                }
                index += 1
            }
        } catch {
            // As in Kafka, an invalid record takes precedence over rejected ones.
            return error
        }
        if hasInvalidTimestamp {
            return RecordError(
                .invalidTimestamp, "One or more records have been rejected due to invalid timestamp",
                rejections: rejections)
        }
        return RecordError(
            .invalidRecord, "One or more records have been rejected due to \(total) record errors in total",
            rejections: rejections)
    }

    /// The rule of the topic that a record breaks.
    private enum Fault {
        case missingKey
        case timestampOutOfRange
        case timestampType
    }

    private func fault(of record: Record) -> Fault? {
        if self.requiresKeys, record.key == nil { return .missingKey }
        if self.permits(record.timestamp) { return nil }
        return self.usesCreateTime && record.timestamp != .none ? .timestampOutOfRange : .timestampType
    }

    private func message(_ fault: Fault, _ record: Record) -> String {
        switch fault {
        case .missingKey:
            "Compacted topic cannot accept message without key"
        case .timestampOutOfRange:
            "Timestamp \(record.timestamp) of message with offset \(record.offset) is out of range. "
                + "The timestamp should be within [\(self.timestampMin), \(self.timestampMax)]"
        case .timestampType:
            "Invalid timestamp type in message with offset \(record.offset). "
                + "Producer should not set timestamp type to LogAppendTime."
        }
    }
}
