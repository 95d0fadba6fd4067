import Core
import Networking
import System
import Testing
import Wire

@Suite("Host names with several addresses")
struct SeveralAddressesTests {
    private func configuration(_ listeners: [Listener]) -> OutgoingConfiguration {
        var configuration = OutgoingConfiguration(host: "several.test", port: 1)
        let addresses = listeners.map(\.address)
        configuration.resolve = { _, _ in .success(addresses) }
        return configuration
    }

    @Test("the next address is tried while the earlier ones are silent", arguments: [1, 3])
    func silent(count: Int) throws {
        let test = try TestNetwork()
        var listening = ListenerConfiguration(name: "FULL", host: "127.0.0.1", port: 0)
        listening.backlog = 0
        let full = try (0..<count).map { _ in
            try Listener(listening, network: test.network, handler: TestHandler.echo())
        }
        let fillers = full.map { RawClient(port: $0.port) }
        let listeners = full + [try test.listen(TestHandler.echo())]
        let handler = TestOutgoingHandler { $0.send(writer(of: ByteSlice([1]))) }
        OutgoingConnection.connect(self.configuration(listeners), network: test.network, handler: handler)
        poll(until: "the last address answered") { handler.journal.entries == [.opened, .frame([1])] }
        withExtendedLifetime((test, listeners, fillers)) {}
    }

    @Test("an address that accepts a connection and never responds comes last the next time")
    func mute() throws {
        let test = try TestNetwork()
        let mute = TestHandler { _, _, _ in }
        let listeners = [try test.listen(mute), try test.listen(TestHandler.echo())]
        let first = TestOutgoingHandler { $0.send(writer(of: ByteSlice([1]))) }
        let connection = OutgoingConnection.connect(
            self.configuration(listeners), network: test.network, handler: first)
        poll(until: "the first address has the request") { mute.journal.frames == [[1]] }
        connection.close(.requested("no response"))
        poll(until: "the end was reported") { first.journal.entries.last?.isClosed == true }
        let second = TestOutgoingHandler { $0.send(writer(of: ByteSlice([2]))) }
        OutgoingConnection.connect(self.configuration(listeners), network: test.network, handler: second)
        poll(until: "the second address answered") { second.journal.frames == [[2]] }
        withExtendedLifetime((test, listeners)) {}
    }
}
