import Administration
import Client
import Core
import Inspection
import System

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
            activity.lowerLags(by: await self.uncountedOffsets(groupCount: activity.groups.count))
        }
        return TopPage(activity, at: WallClock.now())
    }

    /// The offsets that the API leaves out of each group's lag. Its lags themselves are some seconds old.
    private func uncountedOffsets(groupCount: Int) async -> [ExactText: Int64] {
        var counts: [ExactText: Int64] = [:]
        do {
            for offset in stride(from: 0, to: groupCount, by: Self.groupsPerRequest) {
                let page = try await RouteCall(admin: self.admin).json(
                    "GET", "/groups", query: ["offset": "\(offset)", "limit": "\(Self.groupsPerRequest)"])
                for group in page.rows {
                    counts[ExactText(group.text("id") ?? "")] = group.text("uncounted").flatMap { Int64($0) }
                }
            }
        } catch {
            // Only brokers that inspect have this route. The difference of the offsets then stands.
            return [:]
        }
        return counts
    }
}
