import Core
import Messages
import Networking
import System
import Wire

/// A client of the controller listener of a `TestNode`, with any address.
final class ControllerClient: RequestChannelObserver, @unchecked Sendable {
    // Unchecked: one test's thread uses it.
    private let node: TestNode
    private let loop: EventLoop
    private var channel: RequestChannel?

    init(_ node: TestNode, on host: String) throws {
        self.node = node
        self.loop = node.machine.makeLoop("controller-client-\(host)")
        let network = Network(
            loops: EventLoopGroup([self.loop]), blocking: BlockingPool(host: node.machine),
            virtual: TestNode.Machine(host: host, streams: node.streams))
        self.loop.execute {
            let channel = RequestChannel(
                to: 1, OutgoingConfiguration(host: "127.0.0.1", port: 9093), network: network, loop: self.loop,
                clientID: "test", backoff: ReconnectBackoff(initial: .milliseconds(20), maximum: .milliseconds(200)),
                seed: 1, observer: self)
            self.channel = channel
            channel.open()
        }
        guard node.machine.run(until: { self.channel?.isOpen == true }) else {
            throw ChannelError.disconnected(.requested("no connection in virtual time"))
        }
    }

    func channelOpened(_ channel: RequestChannel) {}

    func channelClosed(_ channel: RequestChannel, reason: CloseReason) {}

    func ask<Message: KafkaRequest>(_ message: Message) throws -> Message.Response {
        let answer = TestNode.Answer<Result<Message.Response, ChannelError>>()
        self.loop.execute { self.channel?.send(message) { answer.value = $0 } }
        guard self.node.machine.run(until: { answer.value != nil }), let result = answer.value else {
            throw ChannelError.disconnected(.requested("no answer in virtual time"))
        }
        return try result.get()
    }

    func close() { self.loop.execute { self.channel?.close() } }
}
