import Client
import Core
import Messages
import Networking
import System

/// Asks one broker again and again which topics of the `AccessWorkload` it denies.
///
/// A broker may learn of an ACL late. Once it has enforced one, it must do so until the ACL is deleted, also in its first
/// response after a restart. The probe therefore connects directly, without waiting for the broker to be unfenced.
final class AccessProbe: RequestChannelObserver, @unchecked Sendable {
    // Unchecked: only the thread that runs the simulation uses it.

    let broker: NodeID
    /// The topics that the last response denied.
    private(set) var denied: Set<String> = []
    private let client: SimulatedClient
    private var channel: RequestChannel?
    private var timer: TimerID?

    private static let pause = Interval.milliseconds(500)

    init(_ client: SimulatedClient, broker: NodeID) {
        self.client = client
        self.broker = broker
    }

    func begin() {
        self.client.run {
            self.channel = self.client.makeChannel(to: self.broker, observer: self)
            self.channel?.open()
        }
    }

    func channelOpened(_ channel: RequestChannel) { self.ask() }

    func channelClosed(_ channel: RequestChannel, reason: CloseReason) {
        if let timer = self.timer { self.client.loop.cancel(timer) }
    }

    private func ask() {
        let request = MetadataRequest(describing: AccessWorkload.topics)
        self.channel?.send(request, timeout: .seconds(5)) { [weak self] result in
            // After a failure, the channel opens again.
            guard let self, case .success(let response) = result else { return }
            self.check(Set(response.topics.filter { $0.errorCode == .topicAuthorizationFailed }.compactMap(\.name)))
            self.timer = self.client.loop.schedule(after: Self.pause) { [weak self] in self?.ask() }
        }
    }

    private func check(_ denied: Set<String>) {
        if let topic = AccessWorkload.lastingTopics.first(where: self.denied.subtracting(denied).contains) {
            self.client.context.watch.report(Violation(.enforcedACLs, "broker \(self.broker) allows \(topic) again"))
        }
        self.denied = denied
    }
}
