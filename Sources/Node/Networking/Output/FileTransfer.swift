import CSystem
import Glibc
import Synchronization
import System
import Wire

/// The output of a connection from a file region on, in the hands of a thread that may block. The thread works on a copy of
/// the queue, up to the first region of another disk. Meanwhile the loop goes on receiving, but sends nothing.
final class FileTransfer: Sendable {
    enum Outcome: Sendable {
        /// `isBlocked` tells whether the socket has accepted fewer bytes than offered.
        case sent(Int, isBlocked: Bool)
        /// The next bytes, for the loop to send.
        case read(ByteSlice, memory: SendMemory.Reservation?)
        case failed(CloseReason)
    }

    private enum Loan {
        /// The thread has not begun, or is done.
        case idle
        case sending
        /// The connection has ended.
        case closed
    }

    /// After so many bytes, other connections get the thread.
    private static let sentBytesMax = 4 << 20
    /// Less than the size from which the allocator maps fresh pages.
    private static let readBytesMax = 768 << 10
    /// TLS encrypts so many bytes at once, so a client that stops reading does not hold their copy.
    private static let uncountedBytesMax = TLSSession.plainBytesMax
    /// A fast client nearby makes room within this time.
    private static let roomWaitMilliseconds: Int32 = 2

    private let output: OutputQueue
    private let queue: ReadQueue?
    private let share: SendMemory.Share?
    /// The non-blocking socket that the connection lends for `sendfile`; nil if the bytes have to pass through the loop.
    private let socket: Int32?
    /// While the thread is sending, only the thread closes the descriptor, so that it never sends to another connection with
    /// the same number.
    private let loan = Mutex(Loan.idle)

    init(_ output: OutputQueue, queue: ReadQueue?, share: SendMemory.Share?, socket: Int32?) {
        self.output = output
        self.queue = queue
        self.share = share
        self.socket = socket
    }

    /// Blocks on the disk, but only briefly on the socket.
    func perform() -> Outcome {
        guard let socket = self.socket else { return self.read() }
        guard self.changeLoan(to: .sending) != .closed else { return .sent(0, isBlocked: false) }
        defer { if self.changeLoan(to: .idle) == .closed { _ = apus_close(socket) } }
        return self.send(to: socket)
    }

    /// Ends the connection at once, and closes its descriptor as soon as no thread uses it. Returns false if no socket is lent.
    func closeSocket() -> Bool {
        guard let socket = self.socket else { return false }
        _ = shutdown(socket, Int32(SHUT_RDWR))
        if self.changeLoan(to: .closed) == .idle { _ = apus_close(socket) }
        return true
    }

    /// Returns the previous state.
    private func changeLoan(to next: Loan) -> Loan { self.loan.withLock { exchange(&$0, with: next) } }

    private func send(to socket: Int32) -> Outcome {
        let scratch = GatherScratch()
        defer { withExtendedLifetime(scratch) {} }
        var rest = self.output
        var total = 0
        while !rest.isEmpty, total < Self.sentBytesMax {
            let offered: Int
            let sent: Int
            switch scratch.gather(rest) {
            case .pieces(let count, let bytes, let more):
                offered = bytes
                sent = apus_send_pieces(socket, scratch.pieces, count, more ? 1 : 0)
            case .file(let region):
                guard region.readQueue === self.queue, region.descriptor >= 0 else {
                    return .sent(total, isBlocked: false)
                }
                offered = min(region.count, Self.sentBytesMax)
                sent = apus_sendfile(socket, region.descriptor, region.offset, offered)
                if sent == 0 { return .failed(.fileTruncated) }
            }
            if sent == -Int(EAGAIN) { return .sent(total, isBlocked: true) }
            if sent < 0 { return .failed(.failed(SystemError(number: Int32(-sent), operation: "sendfile"))) }
            total += sent
            // If the file was too short, the socket is still writable, and the next call finds the end.
            if sent < offered, !self.awaitRoom(in: socket) { return .sent(total, isBlocked: true) }
            rest.advance(by: sent) { _ in }
        }
        return .sent(total, isBlocked: false)
    }

    /// A response fills the default send buffer many times, and each return to the loop costs two more wake-ups. So the thread
    /// waits for room itself, unless another read needs the thread.
    private func awaitRoom(in socket: Int32) -> Bool {
        var entry = pollfd(fd: socket, events: Int16(POLLOUT), revents: 0)
        return self.queue?.isEmpty == true && poll(&entry, 1, Self.roomWaitMilliseconds) > 0
    }

    private func read() -> Outcome {
        var capacity = min(self.output.unsentBytes, Self.readBytesMax)
        var memory: SendMemory.Reservation?
        if capacity > Self.uncountedBytesMax, let share = self.share {
            memory = share.reserve(capacity)
            if memory == nil { capacity = Self.uncountedBytesMax }
        }
        let storage = ByteStorage(capacity: capacity)
        var cursor = self.output.start
        var total = 0
        filling: while total < storage.capacity, let piece = self.output.next(&cursor) {
            let room = UnsafeMutableRawBufferPointer(
                start: storage.base + total, count: min(piece.count, storage.capacity - total))
            switch piece {
            case .prefix:
                break filling
            case .bytes(let slice):
                room.copyMemory(from: UnsafeRawBufferPointer(start: slice.pointer, count: room.count))
            case .file(let region):
                guard region.owner.isInMemory || region.readQueue === self.queue else { break filling }
                let count = region.owner.readRegion(into: room, at: region.offset)
                if count < 0 { return .failed(.failed(SystemError(number: Int32(-count), operation: "pread"))) }
                if count < room.count { return .failed(.fileTruncated) }
            }
            total += room.count
        }
        precondition(total > 0, "a transfer begins with a region of its disk")
        return .read(ByteSlice(storage: storage, start: 0, count: total), memory: memory)
    }
}
