import API
import Core
import Synchronization

/// Limits the subscriptions of the consumer instances on this broker. Thread-safe.
///
/// A member sends its topics with each rebalance and each refresh of its metadata, without any request of its owner.
/// The size of an account's subscriptions therefore bounds the work that its instances cause in the background.
final class SubscriptionBudget: Sendable {
    private let bytes = Mutex(SharedBudget(limit: SubscriptionBudget.bytesMax))

    /// An account that is alone has room for 500 instances with 100 topics of usual names each.
    private static let bytesMax = 8 << 20
    /// A topic causes work however short its name is.
    private static let topicOverheadBytes = 32

    static func size(of topics: [String]) -> Int {
        topics.reduce(0) { $0 + $1.utf8.count + Self.topicOverheadBytes }
    }

    /// - Throws: 429 if the subscription grows beyond the share of the account. It then keeps its former size.
    func resize(from former: Int, to size: Int, for account: Account) throws(APIError) {
        guard size > former else { return self.release(former - size, for: account) }
        guard self.bytes.withLock({ $0.take(size - former, for: account) }) else {
            throw APIError(
                status: 429,
                "Your account has its share of this broker's subscriptions. Subscribe to fewer topics, or delete instances."
            )
        }
    }

    func release(_ size: Int, for account: Account) {
        self.bytes.withLock { $0.add(-size, for: account) }
    }
}
