import API
import Core
import Synchronization

/// Writes the records of a streamed body, and sends their receipts.
///
/// The client of a chunked body gets each receipt at once, because it may wait for it. With a body of known length, the receipts
/// are held until all of it is read: nginx stops sending a body when the response begins, and many clients read only afterwards.
final class ProduceStream: Sendable {
    private typealias Item = Result<NewRecord, APIError>

    private let leaders: TopicLeaders
    private let encoder: PayloadEncoder
    private let call: Call
    private let reply: Reply<Receipt>
    /// The encoded receipts that are not sent yet.
    private let held = Mutex<[[UInt8]]>([])

    init(to leaders: TopicLeaders, _ encoder: PayloadEncoder, _ call: Call, _ reply: Reply<Receipt>) {
        self.leaders = leaders
        self.encoder = encoder
        self.call = call
        self.reply = reply
    }

    /// Reads the next records while the records before them are written, except after a large record or the last one.
    func run(_ values: StreamedValues<NewRecord>, defaultType: DefaultType) async throws {
        var values = values
        var defaultType = defaultType
        var isHolding = self.call.exchange.header("content-length") != nil
        guard let first = try await values.next() else { throw APIError.invalid("the body has no record") }
        var items = [first]
        await defaultType.apply(to: &items)
        // If a body of known length is one invalid record, the request is invalid.
        if case .failure(let error) = items[0], isHolding {
            guard let second = try await values.next() else { throw error }
            items.append(second)
        }
        try await withThrowingTaskGroup(of: Void.self) { writing in
            var isOver = false
            var count = 0
            while !items.isEmpty {
                while !isOver, items.count < ProduceRoutes.recordsMax, let item = values.nextReceived() {
                    items.append(item)
                }
                try await writing.waitForAll()
                await defaultType.apply(to: &items)
                let isContinued = count > 0
                count += items.count
                if isHolding, count > Receipt.unreservedMax, await !self.canHold(items) {
                    isHolding = false
                    if self.call.exchange.isProxied {
                        items = [.failure(Self.tooLong)]
                        isOver = true
                    }
                }
                if values.holdsLargeValue || values.isAtEnd {
                    try await self.write(items, isContinued: isContinued, isHolding: isHolding)
                } else {
                    writing.addTask { [items, isHolding] in
                        try await self.write(items, isContinued: isContinued, isHolding: isHolding)
                    }
                }
                do throws(APIError) {
                    items = isOver ? [] : try await values.next().map { [$0] } ?? []
                } catch {
                    items = [.failure(error)]
                    isOver = true
                }
            }
            try await writing.waitForAll()
        }
        try await self.sendHeld()
    }

    private static let tooLong = APIError(
        status: 413, "this record and all later ones were not stored, because too many receipts wait; send them again")

    private func canHold(_ items: [Item]) async -> Bool {
        do {
            try await Receipt.reserve(items, for: self.leaders, self.call)
            return true
        } catch {
            return false
        }
    }

    private func write(_ items: [Item], isContinued: Bool, isHolding: Bool) async throws {
        do {
            var writer = JSONWriter()
            let items = try await self.encoder.encode(items)
            for receipt in try await Receipt.write(items, to: self.leaders, self.call, isContinued: isContinued) {
                Receipt.output.write(receipt, &writer)
                writer.endLine()
            }
            self.held.withLock { $0.append(writer.bytes) }
            if !isHolding { try await self.sendHeld() }
        } catch {
            // The topic is gone, or the caller may not write. The client may wait for a receipt before it sends more, so this
            // also ends the read of the body.
            self.call.finish(APIError(error))
            throw error
        }
    }

    private func sendHeld() async throws {
        if !self.call.hasBegun { try await self.call.begin(self.reply) }
        for piece in self.held.withLock({ exchange(&$0, with: []) }) { try await self.call.write(piece) }
    }
}
