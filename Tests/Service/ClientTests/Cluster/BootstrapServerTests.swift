import Client
import Testing

@Suite struct BootstrapServerTests {
    @Test("A list names hosts and ports")
    func aListNamesHostsAndPorts() throws {
        #expect(
            try BootstrapServer.list("a:1, b.example:9092,[::1]:65535") == [
                BootstrapServer(host: "a", port: 1), BootstrapServer(host: "b.example", port: 9092),
                BootstrapServer(host: "::1", port: 65535),
            ])
    }

    @Test("A malformed host leaves the other servers usable")
    func aMalformedHostIsSkipped() throws {
        #expect(try BootstrapServer.list("a:1,b:2 c:3") == [BootstrapServer(host: "a", port: 1)])
    }

    @Test(
        "Invalid server lists are refused",
        arguments: [
            "", ",", "host", "host:", ":9092", "host:0", "host:65536", "host:x", "[]:1", "a:b@c:1", "a:1,b:2 c=d",
        ])
    func invalidServerListsAreRefused(text: String) {
        #expect(throws: ClientError(.invalidArgument, "")) { try BootstrapServer.list(text) }
    }
}
