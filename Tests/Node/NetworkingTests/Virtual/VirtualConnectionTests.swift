import Core
import Glibc
import Metadata
import Networking
import Synchronization
import System
import Testing
import Wire

@testable import Serving

@Suite struct VirtualConnectionTests {
    private let machine = VirtualMachine()

    private func listen(
        _ handler: TestHandler, configure: (inout ListenerConfiguration) -> Void = { _ in }
    ) throws -> Listener {
        var configuration = ListenerConfiguration(name: "TEST", host: "10.0.0.1", port: 9092)
        configure(&configuration)
        return try Listener(configuration, network: self.machine.network, handler: handler)
    }

    private func connect(_ handler: TestOutgoingHandler) -> OutgoingConnection {
        OutgoingConnection.connect(
            OutgoingConfiguration(host: "10.0.0.1", port: 9092), network: self.machine.network, handler: handler)
    }

    @Test("A peer waits until the listener starts, and is answered then")
    func earlyPeer() throws {
        let handler = TestHandler.echo()
        let listener = try self.listen(handler)
        let peer = FarEnd()
        self.machine.listening?.offer(peer)
        peer.deliver([1, 2])
        self.machine.run()
        #expect(handler.journal.entries.isEmpty)
        listener.start()
        self.machine.run()
        #expect(handler.journal.entries == [.opened, .frame([1, 2])])
        #expect(peer.sent == [0, 0, 0, 2, 1, 2])
        #expect(handler.opened.first?.peer == peer.peer)
        listener.stop()
        self.machine.run()
        #expect(self.machine.listening?.isClosed == true)
        #expect(!peer.isClosed)
    }

    @Test("A connection above the rate of the listener is served a second later")
    func tooFast() throws {
        var limits = ConnectionBudget.Limits()
        limits.rates.total = 0.1
        let listener = try self.listen(TestHandler.echo()) { $0.budget = ConnectionBudget(limits) }
        listener.start()
        let peers = [FarEnd(), FarEnd()]
        for peer in peers {
            self.machine.listening?.offer(peer)
            peer.deliver([1])
        }
        self.machine.run(for: .milliseconds(999))
        #expect(peers.map(\.sent) == [[0, 0, 0, 1, 1], []])
        self.machine.run(for: .milliseconds(1))
        #expect(peers[1].sent == [0, 0, 0, 1, 1])
    }

    @Test("An idle connection is closed after the timeout, unless it waits for a response")
    func idle() throws {
        let handler = TestHandler { _, _, _ in }
        let listener = try self.listen(handler) { $0.idleMax = .seconds(30) }
        listener.start()
        let peers = [FarEnd(), FarEnd()]
        peers[0].deliver([1])
        for peer in peers {
            self.machine.listening?.offer(peer)
            self.machine.run()
        }
        self.machine.run(for: .seconds(29))
        #expect(peers.map(\.isClosed) == [false, false])
        self.machine.run(for: .seconds(100))
        #expect(peers.map(\.isClosed) == [false, true])
        #expect(handler.journal.entries == [.opened, .frame([1]), .opened, .closed(.idle)])
    }

    @Test("A port that is taken is refused")
    func portInUse() throws {
        let first = try self.listen(TestHandler.echo())
        #expect(throws: ListenError.self) { try self.listen(TestHandler.echo()) }
        withExtendedLifetime(first) {}
    }

    @Test("Bytes that a full stream rejects are sent later")
    func backpressure() throws {
        let listener = try self.listen(TestHandler.echo())
        listener.start()
        let peer = FarEnd(room: 3)
        self.machine.listening?.offer(peer)
        peer.deliver([1, 2, 3])
        self.machine.run()
        #expect(peer.sent == [0, 0, 0])
        peer.makeRoom(2)
        self.machine.run()
        #expect(peer.sent == [0, 0, 0, 3, 1])
        peer.makeRoom(100)
        self.machine.run()
        #expect(peer.sent == [0, 0, 0, 3, 1, 2, 3])
    }

    @Test("A paused connection reads on where it stopped")
    func pausedConnection() throws {
        let handler = TestHandler { _, slot, connection in
            connection.skipResponse(slot)
            connection.mute()
        }
        let listener = try self.listen(handler)
        listener.start()
        let peer = FarEnd()
        self.machine.listening?.offer(peer)
        peer.deliver([1])
        peer.deliver([2])
        peer.finish()
        self.machine.run()
        #expect(handler.journal.entries == [.opened, .frame([1])])
        handler.opened.first?.unmute()
        self.machine.run()
        #expect(handler.journal.frames == [[1], [2]])
        handler.opened.first?.unmute()
        self.machine.run()
        #expect(handler.journal.entries.last == .closed(.peerClosed))
        #expect(peer.isClosed)
    }

    @Test("A throttled connection is read again after the longest wait")
    func throttledConnection() throws {
        let handler = TestHandler { _, slot, connection in
            connection.skipResponse(slot)
            connection.mute(for: .seconds(10))
            connection.mute(for: .seconds(2))
        }
        let listener = try self.listen(handler)
        listener.start()
        let peer = FarEnd()
        self.machine.listening?.offer(peer)
        peer.deliver([1])
        peer.deliver([2])
        self.machine.run(for: .seconds(9))
        #expect(handler.journal.frames == [[1]])
        self.machine.run(for: .seconds(2))
        #expect(handler.journal.frames == [[1], [2]])
        withExtendedLifetime(listener) {}
    }

    @Test("A closed connection is released although its client is throttled")
    func closedWhileThrottled() throws {
        let handler = ThrottlingHandler()
        let listener = try Listener(
            ListenerConfiguration(name: "TEST", host: "10.0.0.1", port: 9092), network: self.machine.network,
            handler: handler)
        listener.start()
        let peer = FarEnd()
        self.machine.listening?.offer(peer)
        self.machine.run()
        #expect(handler.connection != nil)
        peer.finish()
        self.machine.run(for: .seconds(1))
        #expect(handler.hasClosed)
        #expect(handler.connection == nil)
        withExtendedLifetime(listener) {}
    }

    @Test("An address that is denied while its connection waits is not served")
    func deniedWhileWaiting() throws {
        var limits = ConnectionBudget.Limits()
        limits.rates.byListener = ["TEST": 1]
        let budget = ConnectionBudget(limits)
        // Uses up the creation rate.
        while budget.arrived(on: "TEST", now: self.machine.now) == .zero {}
        let isDenied = Mutex(false)
        let (handler, observer) = (TestHandler.echo(), TestObserver())
        var configuration = ListenerConfiguration(name: "TEST", host: "10.0.0.1", port: 9092)
        configuration.budget = budget
        configuration.denial = { _, user in
            user == nil && isDenied.withLock { $0 } ? .addressDenied("10.0.0.1") : nil
        }
        let listener = try Listener(
            configuration, network: self.machine.network, handler: handler, observer: observer)
        listener.start()
        let peer = FarEnd()
        self.machine.listening?.offer(peer)
        self.machine.run()
        #expect(handler.journal.entries.isEmpty && !peer.isClosed)
        isDenied.withLock { $0 = true }
        self.machine.run(for: .seconds(60))
        #expect(peer.isClosed)
        #expect(handler.journal.entries.isEmpty)
        #expect(observer.journal.entries == [.failedHandshake(.addressDenied("10.0.0.1"))])
        withExtendedLifetime(listener) {}
    }

    @Test("The lists of the anonymous account apply to clients without authentication")
    func anonymousAccount() throws {
        let (handler, observer) = (TestHandler.echo(), TestObserver())
        var configuration = ListenerConfiguration(name: "TEST", host: "10.0.0.1", port: 9092)
        configuration.denial = { _, user in user == "ANONYMOUS" ? .addressDenied("10.0.0.1") : nil }
        let listener = try Listener(
            configuration, network: self.machine.network, handler: handler, observer: observer)
        listener.start()
        let peer = FarEnd()
        self.machine.listening?.offer(peer)
        self.machine.run()
        #expect(peer.isClosed)
        #expect(handler.journal.entries.isEmpty)
        #expect(observer.journal.entries == [.failedHandshake(.addressDenied("10.0.0.1"))])
        withExtendedLifetime(listener) {}
    }

    @Test("A reset ends the connection with its reason")
    func connectionReset() {
        let (peer, handler) = (FarEnd(), TestOutgoingHandler())
        self.machine.answer = .success(peer)
        let connection = self.connect(handler)
        self.machine.run()
        #expect(handler.journal.entries == [.opened])
        peer.reset()
        self.machine.run()
        let reason = CloseReason.failed(SystemError(number: ECONNRESET, operation: "recv"))
        #expect(handler.journal.entries == [.opened, .closed(reason)])
        withExtendedLifetime(connection) {}
    }

    @Test("An attempt is refused, or given up after its time")
    func failedAttempts() {
        let refused = TestOutgoingHandler()
        self.machine.answer = .failure(.connectionRefused)
        _ = self.connect(refused)
        self.machine.run()
        #expect(refused.journal.entries == [.closed(.connectionRefused)])
        let silent = TestOutgoingHandler()
        self.machine.answer = nil
        _ = self.connect(silent)
        self.machine.run(for: .seconds(9))
        #expect(silent.journal.entries.isEmpty)
        self.machine.run(for: .seconds(2))
        #expect(silent.journal.entries == [.closed(.connectTimeout)])
        #expect(self.machine.cancelled == 1)
    }

    @Test("An abandoned network closes its streams without calling handlers")
    func abandonedNetwork() throws {
        let handler = TestHandler.echo()
        let listener = try self.listen(handler)
        listener.start()
        let (near, far) = (FarEnd(), FarEnd())
        self.machine.listening?.offer(near)
        self.machine.answer = .success(far)
        let outgoing = TestOutgoingHandler()
        weak let connection = self.connect(outgoing)
        self.machine.run()
        #expect(connection?.configuration.port == 9092)
        self.machine.loop.stop()
        listener.abandon()
        self.machine.network.abandon()
        self.machine.run(for: .seconds(60))
        #expect(near.isClosed && far.isClosed)
        #expect(self.machine.listening?.isClosed == true)
        #expect(handler.journal.entries == [.opened])
        #expect(outgoing.journal.entries == [.opened])
        #expect(connection == nil)
    }
}

/// Throttles its connection after it was closed, and does not retain it.
private final class ThrottlingHandler: FrameHandler, @unchecked Sendable {
    // Unchecked: one test's thread uses it.
    private(set) weak var connection: Connection?
    private(set) var hasClosed = false

    func connectionOpened(_ connection: Connection) { self.connection = connection }

    func receive(_ frame: ByteSlice, slot: ResponseSlot, on connection: Connection) {}

    func connectionClosed(_ connection: Connection, reason: CloseReason) {
        self.hasClosed = true
        connection.mute(for: .seconds(3600))
    }
}
