import ApusCore
import EventLoop
import Inspection
import KafkaClient

/// Takes the pages of `apus top`.
struct TopWatch: Sendable {
    private let admin: Admin
    private var activity: ActivityWatch

    /// The most that the route returns at once.
    private static let groupsPerRequest = 1000

    init(_ admin: Admin, interval: Interval) {
        self.admin = admin
        self.activity = ActivityWatch(admin, interval: interval)
    }

    /// Waits and throws like `ActivityWatch.next`.
    mutating func next() async throws(ClientError) -> TopPage {
        var activity = try await self.activity.next()
        if activity.groups.contains(where: { $0.lag > 0 }) {
            activity.limitLags(to: await self.countedLags(groupCount: activity.groups.count))
        }
        return TopPage(activity, at: WallClock.now())
    }

    /// The lags as the API has them, by group.
    private func countedLags(groupCount: Int) async -> [ExactText: Int64] {
        var lags: [ExactText: Int64] = [:]
        do {
            for offset in stride(from: 0, to: groupCount, by: Self.groupsPerRequest) {
                let page = try await RouteCall(admin: self.admin).json(
                    "GET", "/groups", query: ["offset": "\(offset)", "limit": "\(Self.groupsPerRequest)"])
                for group in page.rows {
                    lags[ExactText(group.text("id") ?? "")] = group["lag"]?.text("records").flatMap { Int64($0) }
                }
            }
        } catch {
            // Only brokers that inspect have this route. The difference of the offsets then stands.
        }
        return lags
    }
}
