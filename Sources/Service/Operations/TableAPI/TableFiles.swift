import API
import Broker
import Core
import Metadata
import Networking
import Serving
import Synchronization
import System
import Tables
import Wire

/// Sends the files of tables as S3 does. The caller has checked the reader's rights. Thread-safe.
final class TableFiles: Sendable {
    private let store: ObjectStore
    private let charge: TableCharge
    private let log: Logger
    private let lines = LineLimit()
    private let sentBytes: Counter
    /// By key. A file never changes, and readers ask for it several times.
    private let sizes = Mutex<[String: Int]>([:])

    /// About 3 MB.
    private static let sizeCountMax = 16_384
    /// The bytes of one request to the store.
    private static let pieceSize = 1 << 20

    init(store: ObjectStore, charge: TableCharge, log: Logger, metrics: MetricRegistry) {
        self.store = store
        self.charge = charge
        self.log = log
        self.sentBytes = metrics.counter("apus_table_served_bytes_total", "Bytes of table files sent to readers.")
    }

    /// Answers HEAD or GET. It throws only before the response has begun.
    func serve(_ file: TableKey, of topic: TopicImage, to caller: Caller, on exchange: HTTPExchange)
        async throws(CatalogError)
    {
        let key = file.description
        let size = try await self.size(of: key, on: exchange.loop)
        var headers: HTTPHeaders = [
            "Content-Type": "application/octet-stream", "Accept-Ranges": "bytes", "ETag": "\"\(file.id.hyphenated)\"",
            // Readers require the header, and the store does not tell the time.
            "Last-Modified": "Thu, 01 Jan 2026 00:00:00 GMT",
        ]
        let asked: Range<Int>? = Self.range(exchange.head.headers["Range"] ?? "", size: size)
        if let asked {
            guard !asked.isEmpty else {
                let error = CatalogError(416, "The file has \(size) bytes.")
                return error.send(on: exchange, headers: ["Content-Range": "bytes */\(size)"])
            }
            headers["Content-Range"] = "bytes \(asked.lowerBound)-\(asked.upperBound - 1)/\(size)"
        }
        let range: Range<Int> = asked ?? 0..<size
        var rest: Range<Int> = exchange.head.method == "HEAD" ? 0..<0 : range
        try await self.reserve(min(rest.count, 2 * Self.pieceSize), for: exchange)
        var piece = try await self.read(key, rest.prefix(Self.pieceSize), on: exchange.loop)
        exchange.begin(asked == nil ? 200 : 206, headers: headers, length: range.count)
        do {
            while !piece.isEmpty {
                try await self.send(piece, of: topic, to: caller, on: exchange)
                rest = rest.dropFirst(piece.count)
                piece = try await self.read(key, rest.prefix(Self.pieceSize), on: exchange.loop)
            }
            exchange.end()
        } catch {
            // The client has left, or `read` has logged the cause. A reader notices the missing bytes.
            exchange.abort()
        }
    }

    /// Sends a piece as fast as the reader's quota and the cluster's ceiling allow.
    private func send(_ piece: [UInt8], of topic: TopicImage, to caller: Caller, on exchange: HTTPExchange)
        async throws(HTTPFailure)
    {
        let loop = exchange.loop
        var rest: ArraySlice<UInt8> = piece[...]
        while !rest.isEmpty {
            guard !exchange.isGone else { throw HTTPFailure.gone }
            let part = self.charge.take(upTo: rest.count, of: topic, for: caller, now: loop.clock.monotonic)
            if part.pause > Interval.zero {
                _ = await awaitCompletion(ifDropped: false) { completion in
                    _ = loop.execute { _ = loop.schedule(after: part.pause) { completion(true) } }
                }
            }
            try await exchange.write(Array(rest.prefix(part.count)))
            self.sentBytes.increment(by: part.count)
            rest = rest.dropFirst(part.count)
        }
    }

    /// The current metadata file of a table. Its memory counts for the response.
    func metadata(_ file: TableKey, for exchange: HTTPExchange) async throws(CatalogError) -> [UInt8] {
        do throws(CatalogError) {
            let size = try await self.size(of: file.description, on: exchange.loop)
            try await self.reserve(2 * size, for: exchange)
            return try await self.read(file.description, 0..<size, on: exchange.loop)
        } catch {
            // A 404 would tell the reader that the table does not exist.
            guard error == Self.missing else { throw error }
            throw CatalogError(
                503, "The store lacks \(file), or this broker is behind. Try again, or at another broker.")
        }
    }

    /// The bytes that the header `Range` asks for: empty if the file has none of them, and nil if the header is to be ignored.
    ///
    /// Source: RFC 9110, section 14. Like S3, it takes one range.
    private static func range(_ header: String, size: Int) -> Range<Int>? {
        let ends = header.dropFirst("bytes=".count).split(separator: "-", omittingEmptySubsequences: false)
        guard header.hasPrefix("bytes="), ends.count == 2 else { return nil }
        let last: UInt64? = UInt64(ends[1])
        let whole: Range<Int> = 0..<size
        if ends[0].isEmpty, let last { return whole.suffix(Int(clamping: last)) }
        guard let first = UInt64(ends[0]) else { return nil }
        let rest: Range<Int> = whole.dropFirst(Int(clamping: first))
        if ends[1].isEmpty { return rest }
        guard let last, first <= last else { return nil }
        return rest.prefix(min(Int(clamping: last - first), size) + 1)
    }

    private func reserve(_ count: Int, for exchange: HTTPExchange) async throws(CatalogError) {
        do { try await exchange.reserve(count) } catch { throw CatalogError(error.status, error.description) }
    }

    // MARK: The store

    private static let missing = CatalogError(
        404, "The file does not exist. Its snapshot may have expired; load the table again.")

    private func size(of key: String, on loop: EventLoop) async throws(CatalogError) -> Int {
        if let size = self.sizes.withLock({ $0[key] }) { return size }
        let entries: [ObjectEntry] = try await self.request(on: loop) { completion in
            self.store.list(prefix: key, countMin: 1, lane: .tableReads, on: loop, completion: completion)
        }
        // A directory reports 0 for a file that is deleted during the listing.
        guard let entry = entries.first, entry.key == key, entry.size > 0 else { throw Self.missing }
        self.sizes.withLock { sizes -> Void in
            if sizes.count >= Self.sizeCountMax { sizes.removeAll() }
            sizes[key] = entry.size
        }
        return entry.size
    }

    private func read(_ key: String, _ range: Range<Int>, on loop: EventLoop) async throws(CatalogError) -> [UInt8] {
        guard !range.isEmpty else { return [] }
        let bytes: ByteSlice = try await self.request(on: loop) { completion in
            self.store.get(key, range: range, lane: .tableReads, on: loop, completion: completion)
        }
        guard bytes.count == range.count else {
            self.sizes.withLock { $0[key] = nil }
            throw self.failure("\(key): the file is shorter than the store has listed", on: loop)
        }
        return bytes.array
    }

    private func request<Value: Sendable>(
        on loop: EventLoop, _ begin: (@escaping ObjectStore.Completion<Value>) -> Void
    ) async throws(CatalogError) -> Value {
        let stopped = Result<Value, ObjectStoreError>.failure(
            ObjectStoreError(.retriable, key: "", "this broker stops"))
        switch await awaitCompletion(ifDropped: stopped, begin) {
        case .success(let value): return value
        case .failure(let error):
            throw error.code == .missing ? Self.missing : self.failure(error.description, on: loop)
        }
    }

    private func failure(_ reason: String, on loop: EventLoop) -> CatalogError {
        if let omitted = self.lines.admit(now: loop.clock.monotonic) {
            var fields: LogFields = ["reason": LogValue(reason)]
            fields.add(omitted: omitted, as: "lines_left_out")
            self.log.warn("cannot read a table's file for a reader", fields)
        }
        return CatalogError(503, "The object store has failed, and the broker's log has the cause. Try again later.")
    }
}
