package import Core
package import Replication
package import Wire

/// The error code for records that cannot be read.
package struct RecordsUnavailable: Error, Equatable {
    package let code: ErrorCode
}

/// Converts records to an older message format for clients that do not support record batches.
package struct RecordConversion: Sendable {
    /// Reads from the partition, also what is only in the object store if that is in the cache.
    private let source: @Sendable (ConsumerFetch, FetchBudget) -> FetchReply
    /// The fetch of the client.
    private let fetch: ConsumerFetch
    package let reader: LegacyRecordsWriter.Reader

    package init(
        fetch: ConsumerFetch, reader: LegacyRecordsWriter.Reader,
        source: @escaping @Sendable (ConsumerFetch, FetchBudget) -> FetchReply
    ) {
        self.source = source
        self.fetch = fetch
        self.reader = reader
    }

    /// The converted messages; empty if there are none yet. It reads files and compresses, so it must not run on a data
    /// loop.
    ///
    /// A part of the log may contain no records for the client, such as transaction markers. Then the next part is
    /// read, because the client continues after its last message and would otherwise never pass this part.
    package func perform() -> Result<ByteSlice, RecordsUnavailable> {
        let scratch = CompressionScratch()
        var writer = LegacyRecordsWriter(for: self.reader)
        var fetch = self.fetch
        do {
            while writer.isEmpty, !writer.isFull, let bytes = try self.read(fetch) {
                try writer.add(bytes, scratch: scratch)
                guard writer.nextOffset > fetch.fetchOffset else { break }
                fetch.fetchOffset = writer.nextOffset
            }
        } catch let error as RecordsUnavailable {
            return .failure(error)
        } catch let error as RecordError {
            let isCodec = error.code == .unsupportedCompression
            return .failure(RecordsUnavailable(code: isCodec ? .unsupportedCompressionType : .corruptMessage))
        } catch {
            return .failure(RecordsUnavailable(code: .kafkaStorageError))
        }
        return .success(writer.finish())
    }

    /// The next part of the log; nil at the end of the visible records.
    private func read(_ fetch: ConsumerFetch) throws -> ByteSlice? {
        // The first batch is returned completely, even if it is larger than the client's limit.
        var reply = self.source(fetch, FetchBudget(bytesMax: self.reader.bytesMax, minOneBatch: true))
        reply.copyRecords()
        guard reply.error == .noError else { throw RecordsUnavailable(code: reply.error) }
        guard case .file(let region) = reply.records else { return nil }
        let storage = ByteStorage(capacity: region.count)
        let count = region.owner.readRegion(
            into: UnsafeMutableRawBufferPointer(start: storage.base, count: region.count), at: region.offset)
        guard count >= 0 else { throw RecordsUnavailable(code: .kafkaStorageError) }
        return ByteSlice(storage: storage, start: 0, count: count)
    }
}
