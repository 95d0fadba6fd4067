import Core
import System
import Testing
import Wire

@testable import Networking

@Suite("The connections that are reserved for nodes")
struct ReservedConnectionTests {
    @Test("clients stop at the reserve, connections on trial at its last quarter, and nodes at its end")
    func places() {
        let accepted = AcceptedConnections(capacity: 6, reserved: 4)
        func add(_ count: Int, of peers: AcceptedConnections.Peers) -> [AcceptedConnections.Place?] {
            (0..<count).map { _ in accepted.add(of: peers) }
        }
        #expect(add(1, of: .clientsAndNodes) == [.open])
        #expect(add(2, of: .clients) == [.open, nil])
        #expect(add(4, of: .clientsAndNodes) == [.onTrial, .onTrial, .onTrial, nil])
        #expect(add(2, of: .nodes) == [.open, nil])
        #expect(accepted.use == (count: 6, capacity: 2))
    }

    @Test("a node keeps a reserved place, a client loses it at its first request, and a silent peer after five seconds")
    func trial() throws {
        let machine = VirtualMachine()
        let network = Network(
            loops: EventLoopGroup([machine.loop]), blocking: BlockingPool(host: machine), virtual: machine,
            accepted: AcceptedConnections(capacity: 4, reserved: 4))
        var configuration = ListenerConfiguration(name: "TEST", host: "10.0.0.1", port: 9092)
        configuration.peers = .clientsAndNodes
        let handler = TestHandler { frame, _, connection in
            if frame.array == [1] { connection.admitAsNode() } else { connection.closeIfOnTrial() }
        }
        let observer = TestObserver()
        let listener = try Listener(configuration, network: network, handler: handler, observer: observer)
        listener.start()
        let peers = [FarEnd(), FarEnd(), FarEnd()]
        peers[0].deliver([1])
        peers[1].deliver([2])
        for peer in peers { machine.listening?.offer(peer) }
        machine.run(for: .seconds(4))
        #expect(peers.map(\.isClosed) == [false, true, false])
        machine.run(for: .seconds(2))
        #expect(peers.map(\.isClosed) == [false, true, true])
        #expect(observer.journal.entries == [.refused(.tooFewDescriptors), .refused(.tooFewDescriptors)])
    }
}
