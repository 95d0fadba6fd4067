package import Client
package import Core

/// Samples a cluster at an interval, and reports its activity over the last seconds.
package struct ActivityWatch: Sendable {
    private let admin: Admin
    private let interval: Interval
    /// The oldest is the base of the rates. They are at least `spacing` apart, which limits their number.
    private var samples: [ClusterSample] = []
    private var due: Instant?

    /// Consumers commit every 5 seconds by default. Rates over a shorter time would jump.
    private static let window = Interval.seconds(10)
    private static let spacing = Interval.milliseconds(900)

    package init(_ admin: Admin, interval: Interval) {
        self.admin = admin
        self.interval = interval
    }

    /// Waits until the next sample is due, and takes it. The first activity has no rates.
    ///
    /// - Throws: `closed` if the task is cancelled, or the errors of `Admin.sample`. The watch remains usable.
    package mutating func next() async throws(ClientError) -> ClusterActivity {
        let cluster = self.admin.cluster
        if let due = self.due { try await cluster.pause(for: max(due - cluster.now, .zero)) }
        self.due = cluster.now + self.interval
        let sample = try await self.admin.sample()
        while self.samples.count > 1, sample.time - self.samples[1].time >= Self.window { self.samples.removeFirst() }
        let activity = ClusterActivity(from: self.samples.first ?? sample, to: sample)
        if self.samples.last.map({ sample.time - $0.time >= Self.spacing }) ?? true { self.samples.append(sample) }
        return activity
    }
}
