import Wire

/// Receiving and sending with TLS.
extension FramedSocket {
    /// The number of decrypted bytes written to `room`; 0 if there are none now or if the socket was closed because of
    /// an error.
    func receiveSecured(_ room: UnsafeMutableRawBufferPointer, _ tls: TLSSession) -> Int {
        tls.lend(from: self.lane.buffers)
        guard tls.isEstablished || self.shakeHands(tls) else { return 0 }
        let progress = tls.read(into: room)
        // Reading may have created TLS messages that must be sent.
        if case .failed(let reason) = self.flushPipe(tls) {
            self.close(reason)
            return 0
        }
        switch progress {
        case .done(let count): return count
        case .blocked: return 0
        case .failed(let reason):
            self.close(reason)
            return 0
        }
    }

    /// Returns whether the handshake is complete and the socket is open.
    private func shakeHands(_ tls: TLSSession) -> Bool {
        let progress = tls.handshake()
        // If the peer was rejected, the last message contains the reason.
        let flushed = self.flushPipe(tls)
        switch progress {
        case .failed(let reason):
            self.close(reason)
            return false
        case .blocked:
            if case .failed(let reason) = flushed { self.close(reason) }
            return false
        case .done:
            self.owner?.socketSecured()
            guard !self.isClosed, self.pauses.isEmpty else { return false }
            tls.lend(from: self.lane.buffers)
            return true
        }
    }

    private func flushPipe(_ tls: TLSSession) -> TLSSession.Progress {
        let progress = tls.flush(to: self.lane.buffers)
        if case .blocked = progress { self.isBlocked = true }
        return progress
    }

    func flushSecured(_ tls: TLSSession) {
        let target = self.output.unsentBytes - Self.securedBytesMax
        while true {
            switch self.flushPipe(tls) {
            case .done: break
            case .blocked: return
            case .failed(let reason):
                self.close(reason)
                return
            }
            guard tls.isEstablished, !self.output.isEmpty else { return }
            guard self.output.unsentBytes > target else {
                self.scheduleEnd()
                return
            }
            guard self.encryptMore(tls) else { return }
        }
    }

    /// Encrypts the next output into an empty buffer. Returns whether it succeeded.
    private func encryptMore(_ tls: TLSSession) -> Bool {
        switch self.lane.scratch.gather(self.output) {
        case .pieces(let pieceCount, _, _):
            let bytes = self.lane.scratch.flatten(pieceCount, limit: TLSSession.plainBytesMax)
            tls.lend(from: self.lane.buffers)
            switch tls.write(bytes) {
            case .done(let count):
                self.advance(by: count)
                return true
            case .blocked:
                self.isBlocked = true
            case .failed(let reason):
                self.close(reason)
            }
        case .file(let region):
            self.beginTransfer(from: region)
        }
        return false
    }

    /// Sends what the socket accepts immediately, and the TLS close notification.
    func finishSecured(_ tls: TLSSession) {
        while !self.output.isEmpty, tls.isEstablished {
            guard case .done = self.flushPipe(tls), self.encryptMore(tls) else { return }
        }
        guard case .done = self.flushPipe(tls) else { return }
        tls.lend(from: self.lane.buffers)
        tls.shutdown()
        _ = self.flushPipe(tls)
    }
}
