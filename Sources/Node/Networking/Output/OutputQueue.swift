import Wire

/// The messages that a connection has to send, and the current position. It determines the next bytes but does not send
/// them.
package struct OutputQueue: Sendable {
    /// A position in the queue.
    package struct Cursor: Sendable {
        var message = 0
        var piece = 0
        var skip = 0
    }

    private var messages = RingBuffer<OutgoingMessage>()
    private var head = Cursor()

    /// The number of unsent bytes.
    package private(set) var unsentBytes = 0
    /// A copy of the next bytes, which another thread has read from their files. Never empty.
    private(set) var staged: ByteSlice?
    private var stagedMemory: SendMemory.Reservation?

    package init() {}

    package var isEmpty: Bool { self.messages.isEmpty }

    /// The number of messages that were not sent completely.
    package var count: Int { self.messages.count }

    package mutating func append(_ message: OutgoingMessage) {
        self.messages.append(message)
        self.unsentBytes += message.count
    }

    /// Keeps a copy of the next bytes, and its reservation, until the bytes are sent.
    mutating func stage(_ bytes: ByteSlice, memory: SendMemory.Reservation?) {
        self.staged = bytes
        self.stagedMemory = memory
    }

    /// The position of the next byte.
    package var start: Cursor { self.head }

    /// Returns the piece at `cursor` and advances the cursor; nil at the end. Empty pieces are skipped.
    package func next(_ cursor: inout Cursor) -> OutgoingMessage.Piece? {
        while cursor.message < self.messages.count {
            let message = self.messages[cursor.message]
            while cursor.piece < message.pieceCount {
                let piece = message.piece(at: cursor.piece, skip: cursor.skip)
                cursor.piece += 1
                cursor.skip = 0
                if piece.count > 0 { return piece }
            }
            cursor.message += 1
            cursor.piece = 0
        }
        return nil
    }

    /// `count` more bytes were sent. Calls `finished` with the tag of every message that is now complete.
    package mutating func advance(by count: Int, finished: (UInt64) -> Void) {
        precondition(count <= self.unsentBytes)
        self.unsentBytes -= count
        if let staged = self.staged {
            self.staged = count < staged.count ? staged[count..<staged.count] : nil
            if count >= staged.count { self.stagedMemory = nil }
        }
        if self.unsentBytes == 0 {
            self.head = Cursor()
            while let message = self.messages.popFirst() { finished(message.tag) }
        }
        var rest = count
        while !self.messages.isEmpty {
            let message = self.messages[0]
            while self.head.piece < message.pieceCount {
                let size = message.piece(at: self.head.piece, skip: self.head.skip).count
                if size > rest {
                    self.head.skip += rest
                    return
                }
                rest -= size
                self.head.piece += 1
                self.head.skip = 0
            }
            self.head = Cursor()
            _ = self.messages.popFirst()
            finished(message.tag)
        }
    }

    package mutating func removeAll() {
        self.messages.removeAll()
        self.staged = nil
        self.stagedMemory = nil
        self.head = Cursor()
        self.unsentBytes = 0
    }
}
