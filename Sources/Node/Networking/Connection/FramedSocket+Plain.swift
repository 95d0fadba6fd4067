import CSystem
import Glibc
import System
import Wire

/// Sending without TLS. The pieces in memory are combined into one call.
extension FramedSocket {
    func flushPlain() {
        let target = self.output.unsentBytes - Self.sentBytesMax
        while !self.output.isEmpty {
            guard self.output.unsentBytes > target else {
                self.scheduleEnd()
                return
            }
            switch self.lane.scratch.gather(self.output) {
            case .pieces(let count, let bytes, let more):
                let sent = self.wire.send(self.lane.scratch.pieces, count, more: more)
                guard self.account(sent, of: bytes) else { return }
            case .file(let region):
                return self.beginTransfer(from: region)
            }
        }
    }

    /// Updates the state after a send call. Returns whether the socket can accept more.
    private func account(_ sent: Int, of offered: Int) -> Bool {
        if sent < 0 {
            if sent == -Int(EAGAIN) {
                self.isBlocked = true
            } else {
                self.close(.failed(SystemError(number: Int32(-sent), operation: "send")))
            }
            return false
        }
        self.advance(by: sent)
        if sent < offered { self.isBlocked = true }
        return sent == offered
    }

    /// `count` bytes were sent.
    func advance(by count: Int) {
        self.output.advance(by: count) { self.finishedTags.append($0) }
    }
}

// MARK: Files

extension FramedSocket {
    /// Hands the output, which begins with `region`, to a thread of the region's disk.
    func beginTransfer(from region: FileRegion) {
        guard !self.isClosed else { return }
        var socket: Int32?
        if self.tls == nil, region.descriptor >= 0, case .descriptor(let descriptor) = self.wire { socket = descriptor }
        let queue = region.readQueue
        let transfer = FileTransfer(self.output, queue: queue, share: region.memoryShare, socket: socket)
        let work: @Sendable () -> Void = {
            let outcome = transfer.perform()
            self.lane.loop.execute { self.transferEnded(outcome) }
        }
        guard queue?.submit(work) ?? self.lane.blocking.submit(work) else {
            return self.close(.failed(SystemError(number: EBUSY, operation: "sendfile")))
        }
        self.transfer = transfer
    }

    private func transferEnded(_ outcome: FileTransfer.Outcome) {
        self.transfer = nil
        guard !self.isClosed else { return }
        switch outcome {
        case .sent(let count, let isBlocked):
            self.advance(by: count)
            // Readiness is level-triggered, so the loop also learns of room that the socket has gained meanwhile.
            self.isBlocked = isBlocked
            self.noteSent(count)
            if !isBlocked, !self.output.isEmpty { self.flush() }
        case .read(let bytes, let memory):
            self.output.stage(bytes, memory: memory)
            self.flush()
        case .failed(let reason):
            self.close(reason)
        }
    }

    /// Closes the socket, which may be lent to another thread.
    func closeWire() {
        if self.transfer.take()?.closeSocket() != true { self.wire.close() }
    }
}
