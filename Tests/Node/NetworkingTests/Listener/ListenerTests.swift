import Core
import Metadata
import Synchronization
import System
import Testing

@testable import Networking
@testable import Serving

@Suite("Listener")
struct ListenerTests {
    @Test("a port in use is reported, and it is free again after stop")
    func portInUse() throws {
        let test = try TestNetwork()
        let first = try test.listen(TestHandler.echo())
        let port = first.port
        #expect(port != 0)
        #expect(throws: ListenError(address: "127.0.0.1:\(port)", reason: "Address already in use")) {
            try test.listen(TestHandler.echo()) { $0.port = port }
        }
        let isFree = Atomic<Bool>(false)
        first.stop { isFree.store(true, ordering: .sequentiallyConsistent) }
        poll(until: "the port is free") { isFree.load(ordering: .sequentiallyConsistent) }
        let second = try test.listen(TestHandler.echo()) { $0.port = port }
        #expect(second.port == port)
    }

    @Test("a listener on all interfaces accepts IPv4 and reports IPv4 addresses")
    func everyAddress() throws {
        let test = try TestNetwork()
        let handler = TestHandler.echo()
        let listener = try test.listen(handler) { $0.host = "" }
        let client = RawClient(port: listener.port)
        client.send(frame([1]))
        #expect(client.receiveFrame() == [1])
        #expect(handler.opened[0].peer.host == "127.0.0.1")
        #expect(handler.opened[0].local == SocketAddress(host: "127.0.0.1", port: listener.port))
    }

    @Test("connections are distributed over the loops")
    func spread() throws {
        let test = try TestNetwork(loopCount: 2)
        let handler = TestHandler.echo()
        let listener = try test.listen(handler)
        let clients = (0..<4).map { _ in RawClient(port: listener.port) }
        for client in clients {
            client.send(frame([1]))
            #expect(client.receiveFrame() == [1])
        }
        #expect(Set(handler.opened.map { ObjectIdentifier($0.loop) }).count == 2)
        #expect(Set(handler.opened.map(\.id)).count == 4)
    }

    @Test("the limit of accepted connections does not depend on the number of open files")
    func acceptedConnections() throws {
        let files = try (0..<8).map { _ in try TestFile(count: 1) }
        let test = try TestNetwork(accepted: AcceptedConnections(capacity: 2))
        let observer = TestObserver()
        let listener = try test.listen(TestHandler.echo(), observer: observer)
        let clients = (0..<2).map { _ in RawClient(port: listener.port) }
        for client in clients {
            client.send(frame([1]))
            #expect(client.receiveFrame() == [1])
        }
        #expect(RawClient(port: listener.port).receive(1) == [])
        #expect(observer.journal.entries == [.refused(.tooFewDescriptors)])
        clients[0].disconnect()
        poll(until: "a connection is accepted again") {
            let client = RawClient(port: listener.port)
            client.send(frame([2]))
            return client.receiveFrame() == [2]
        }
        withExtendedLifetime((files, clients)) {}
    }

    @Test("connections above the limit of an address are rejected until one is closed")
    func budget() throws {
        let test = try TestNetwork()
        let observer = TestObserver()
        var limits = ConnectionBudget.Limits()
        limits.perAddress = 1
        let budget = ConnectionBudget(limits)
        let listener = try test.listen(TestHandler.echo(), observer: observer) { $0.budget = budget }
        let first = RawClient(port: listener.port)
        first.send(frame([1]))
        #expect(first.receiveFrame() == [1])
        #expect(RawClient(port: listener.port).receive(1) == [])
        #expect(observer.journal.entries == [.refused(.tooManyConnections)])
        first.disconnect()
        poll(until: "the place is free") { budget.count == 0 }
        let second = RawClient(port: listener.port)
        second.send(frame([2]))
        #expect(second.receiveFrame() == [2])
    }

    @Test("a connection above the rate of its address is not read, and closed after a delay")
    func addressTooFast() throws {
        let test = try TestNetwork()
        let observer = TestObserver()
        var limits = ConnectionBudget.Limits()
        limits.rates.perAddress = 0.1
        let budget = ConnectionBudget(limits)
        let handler = TestHandler.echo()
        let listener = try test.listen(handler, observer: observer) { $0.budget = budget }
        let first = RawClient(port: listener.port)
        first.send(frame([1]))
        #expect(first.receiveFrame() == [1])
        let second = RawClient(port: listener.port)
        second.send(frame([2]))
        #expect(second.receive(1) == [])
        #expect(observer.journal.entries == [.refused(.connectionsTooFast)])
        #expect(handler.opened.count == 1)
        #expect(budget.count == 1)
    }

    @Test("at the connection limit a client waits until another connection is closed")
    func waiting() throws {
        let test = try TestNetwork()
        var limits = ConnectionBudget.Limits()
        limits.total = 1
        let budget = ConnectionBudget(limits)
        let listener = try test.listen(TestHandler.echo()) { $0.budget = budget }
        let first = RawClient(port: listener.port)
        first.send(frame([1]))
        #expect(first.receiveFrame() == [1])
        let second = RawClient(port: listener.port)
        second.send(frame([2]))
        #expect(budget.count == 1)
        first.disconnect()
        #expect(second.receiveFrame() == [2])
    }

    @Test("a broker's connection replaces the client connection that has been idle for longest")
    func protected() throws {
        let test = try TestNetwork(loopCount: 2)
        var limits = ConnectionBudget.Limits()
        limits.total = 2
        limits.protectedListener = "BROKERS"
        let budget = ConnectionBudget(limits)
        let clients = try test.listen(TestHandler.echo()) { $0.budget = budget }
        let brokers = try test.listen(TestHandler.echo()) { configuration in
            configuration.name = "BROKERS"
            configuration.budget = budget
        }
        let idle = [RawClient(port: clients.port), RawClient(port: clients.port)]
        for client in idle {
            client.send(frame([1]))
            #expect(client.receiveFrame() == [1])
        }
        let broker = RawClient(port: brokers.port)
        broker.send(frame([3]))
        #expect(broker.receiveFrame() == [3])
        poll(until: "one of the clients has made room") { budget.count == 2 }
    }

    @Test("an unknown host name is reported")
    func unknownHost() throws {
        let test = try TestNetwork()
        #expect(throws: ListenError.self) { try test.listen(TestHandler.echo()) { $0.host = "no.such.host.invalid" } }
    }
}
