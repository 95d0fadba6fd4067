import Core
import System

/// Tells the user about an address to which connections fail for some time, once. Only on the loop.
final class TroubleNotices {
    private let notice: (@Sendable (String) -> Void)?
    private let loop: EventLoop
    /// The latest problem of each address that has not answered since.
    private var failing: [String: String] = [:]
    private var told: Set<String> = []

    /// A restart of a broker or an election takes less.
    private static let patience = Interval.seconds(2)

    init(_ notice: (@Sendable (String) -> Void)?, loop: EventLoop) {
        self.notice = notice
        self.loop = loop
    }

    /// A connection to `address` has failed.
    func failed(_ address: String, _ problem: @autoclosure () -> String) {
        guard let notice = self.notice, !self.told.contains(address),
            self.failing.updateValue(problem(), forKey: address) == nil
        else { return }
        _ = self.loop.schedule(after: Self.patience) { [weak self] in
            guard let self, let problem = self.failing[address], self.told.insert(address).inserted else { return }
            notice("cannot connect to \(address): \(problem). Still trying.")
        }
    }

    /// The client no longer waits for `address`.
    func resolved(_ address: String) { self.failing[address] = nil }
}
