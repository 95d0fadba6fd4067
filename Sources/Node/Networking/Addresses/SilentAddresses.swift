import Synchronization

/// The addresses that have not responded to the latest connection. They are tried after the others of their host name.
final class SilentAddresses: Sendable {
    /// The latest one is last.
    private let addresses = Mutex<[SocketAddress]>([])

    /// A forgotten address only costs one more attempt.
    private static let countMax = 256

    /// The addresses in the order in which to try them.
    func sorted(_ candidates: [SocketAddress]) -> [SocketAddress] {
        let silent = self.addresses.withLock { $0.filter(candidates.contains) }
        return candidates.filter { !silent.contains($0) } + silent
    }

    func insert(_ address: SocketAddress) {
        self.addresses.withLock { $0 = $0.filter { $0 != address }.suffix(Self.countMax - 1) + [address] }
    }

    func remove(_ address: SocketAddress) { self.addresses.withLock { $0.removeAll { $0 == address } } }
}
