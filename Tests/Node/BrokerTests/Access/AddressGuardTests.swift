import Configuration
import Core
import Messages
import Serving
import Testing
import Wire

@Suite("Denied addresses on a node")
struct AddressGuardTests {
    private let key = "apus.connections.deny.addresses"

    /// Whether the node answers on a connection.
    private func serves(_ peer: RawPeer) -> Bool {
        peer.send(.apiVersions, 0) { _ in }
        return peer.answer(within: .seconds(1)) != nil
    }

    @Test("changes apply immediately, also to open connections")
    func changes() throws {
        let node = try TestNode(seed: 31, properties: [self.key: "10.0.0.0/8"])
        try node.start()
        try #require(node.runUntilServing())
        defer { node.kill() }
        let denied = RawPeer(node, from: "10.0.0.9")
        #expect(!self.serves(denied) && denied.isClosed)
        let open = RawPeer(node, from: "11.0.0.1")
        #expect(self.serves(open))
        #expect(try node.alterBroker(self.key, to: "11.0.0.0/8") == .noError)
        #expect(open.answer() == nil && open.isClosed)
        #expect(!self.serves(RawPeer(node, from: "11.0.0.1")))
        #expect(self.serves(RawPeer(node, from: "10.0.0.9")))
        // Nodes use the controller listener.
        #expect(self.serves(RawPeer(node, port: 9093, from: "11.0.0.1")))
    }

    @Test("an invalid network is rejected")
    func invalid() throws {
        let node = try TestNode(seed: 32)
        try node.start()
        try #require(node.runUntilServing())
        defer { node.kill() }
        for name in [self.key, "apus.account.acme.allow.addresses", "listener.name.plaintext.\(self.key)"] {
            #expect(try node.alterBroker(name, to: "10.0.0.0/8,nowhere") == .invalidRequest)
            #expect(try node.alterBroker(name, to: "10.0.0.0/8,::1") == .noError)
        }
        #expect(throws: StartError.self) {
            let invalid = try TestNode(seed: 33, properties: [self.key: "10.0.0.0/33"])
            try invalid.start()
        }
    }

    @Test("a connection that has not logged in yet is not treated as the anonymous user")
    func duringLogin() throws {
        let listeners = "PLAINTEXT://127.0.0.1:9092,USERS://127.0.0.1:9094"
        let node = try TestNode(
            seed: 34,
            properties: [
                "listeners": "\(listeners),CONTROLLER://127.0.0.1:9093", "advertised.listeners": listeners,
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                "sasl.enabled.mechanisms": "SCRAM-SHA-256",
            ])
        try node.start()
        try #require(node.runUntilServing())
        defer { node.kill() }
        let peer = RawPeer(node, port: 9094, from: "11.0.0.1")
        #expect(self.serves(peer))
        #expect(try node.alterBroker("apus.account.ANONYMOUS.deny.addresses", to: "11.0.0.0/8") == .noError)
        #expect(peer.answer(within: .seconds(1)) == nil && !peer.isClosed)
        #expect(try node.alterBroker(self.key, to: "11.0.0.0/8") == .noError)
        #expect(peer.answer(within: .seconds(1)) == nil && peer.isClosed)
    }
}
