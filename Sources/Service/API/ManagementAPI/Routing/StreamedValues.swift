/// The concatenated objects of a body. An invalid object fails alone, unless its end cannot be found.
package struct StreamedValues<Value: Sendable>: Sendable {
    private let call: Call
    private let input: Input<Value>
    private var splitter = JSONSplitter()
    private var isOver = false
    /// A large object that has arrived. Only `next` can wait for the threads that parse it.
    private var unparsed: [UInt8]?
    /// The size of the large object that `next` has returned last; 0 if the object was small.
    private var heldCount = 0
    /// The bytes of the body that are yet to be read; nil if it is chunked.
    private var unreadCount: Int?

    init(call: Call, input: Input<Value>) {
        self.call = call
        self.input = input
        self.unreadCount = call.exchange.header("content-length").flatMap { Int($0) }
    }

    /// Whether it is certain that no further value follows.
    package var isAtEnd: Bool { self.unreadCount == 0 && self.splitter.pendingCount == 0 && self.unparsed == nil }

    /// Whether a large value counts against the account's share. Finish with the value before `next`, which releases it.
    package var holdsLargeValue: Bool { self.heldCount > 0 }

    /// Waits for the next value; nil at the end of the body.
    ///
    /// - Throws: if the client has left or a value exceeds the server's limit.
    package mutating func next() async throws(APIError) -> Result<Value, APIError>? {
        if self.holdsLargeValue { self.call.exchange.release(exchange(&self.heldCount, with: 0)) }
        while !self.isOver {
            if let result = self.nextReceived() { return result }
            if let bytes = self.unparsed.take() {
                self.heldCount = bytes.count
                return await self.parse(large: bytes)
            }
            guard let piece = try await self.call.exchange.readPiece() else {
                self.isOver = true
                guard self.splitter.pendingCount > 0 else { return nil }
                return .failure(.invalid("the body ends inside an object; nothing from its start on was stored"))
            }
            self.unreadCount? -= piece.count
            self.splitter.append(piece)
        }
        return nil
    }

    /// The next value if it has arrived and is small.
    package mutating func nextReceived() -> Result<Value, APIError>? {
        guard !self.isOver, self.unparsed == nil else { return nil }
        let before = self.splitter.pendingCount
        defer { self.call.exchange.release(before - self.splitter.pendingCount - (self.unparsed?.count ?? 0)) }
        do {
            guard let bytes = try self.splitter.next() else { return nil }
            guard bytes.count <= LargeBodies.smallBytesMax else {
                self.unparsed = bytes
                self.splitter.shrink()
                return nil
            }
            return Result { [input] () throws(APIError) in try input.value(of: bytes) }
        } catch {
            self.isOver = true
            return .failure(error)
        }
    }

    private func parse(large bytes: [UInt8]) async -> Result<Value, APIError> {
        do {
            return .success(try await self.call.parse(bytes, as: self.input))
        } catch {
            return .failure(APIError(error))
        }
    }
}
