package import Core

/// The clients that push metrics to one broker: when each may send its next request, and its latest values (KIP-714).
///
/// | From | To | Cause |
/// |---|---|---|
/// | unknown | active | a request of a client of which metrics are requested, if its share has room |
/// | active | terminated | an accepted push with `terminating` |
/// | active, terminated | unknown | a request of a client of which no metrics are requested any more |
/// | active | unknown | no push for three intervals, and at least a minute |
/// | terminated | unknown | a minute, in which the last values can be scraped |
///
/// A push has two steps, `admitPush` and `finishPush`, so that the driver reads its metrics without holding a lock.
package struct ClientInstances: Sendable {
    /// The principal is a part of it, so that a client cannot act as the instance of another user.
    private struct Key: Hashable {
        let principal: ExactText
        let instanceID: KafkaUUID

        init(_ client: TelemetryClient) {
            self.principal = ExactText(PushingClient.shown(client.principal))
            self.instanceID = client.instanceID
        }
    }

    private struct Instance {
        /// Where the first request came from. The instance and its series count towards its shares.
        let source: SourceBudget.Source
        var client: PushingClient
        var subscriptionID: Int32
        /// Earlier requests are throttled; nil if any is accepted.
        var nextGetAt: Instant?
        var nextPushAt: Instant?
        var expiresAt: Instant
    }

    package enum OnGetSubscription: Equatable, Sendable {
        case sendSubscription
        /// There is no room for the client. It asks again after the interval.
        case requestNoMetrics
        case refuse(ErrorCode)
    }

    package enum OnPush: Equatable, Sendable {
        /// Read the metrics, and call `finishPush`.
        case read
        case respond(ErrorCode)
    }

    private var instances: [Key: Instance] = [:]
    private var places: SourceBudget
    private var series: SourceBudget
    /// The number of requests for whose client there was no room.
    package private(set) var refusedCount = 0
    /// The number of requested data points that were not kept.
    package private(set) var droppedCount = 0

    private static let lifetimeMin = Interval.seconds(60)
    /// Clients round their timers to milliseconds, so a punctual request may seem early.
    private static let tolerance = Interval.milliseconds(5)

    package init(instancesMax: Int, seriesMax: Int) {
        self.places = SourceBudget(limit: instancesMax)
        self.series = SourceBudget(limit: seriesMax)
    }

    package var count: Int { self.instances.count }

    package var seriesCount: Int { self.series.total }

    /// The clients that have pushed, by principal and instance id.
    package var pushingClients: [PushingClient] {
        self.instances.filter { $0.value.client.pushedAt != nil }
            .sorted { ($0.key.principal, $0.key.instanceID) < ($1.key.principal, $1.key.instanceID) }
            .map(\.value.client)
    }

    /// GetTelemetrySubscriptions. It is throttled for an interval after the last request, unless the subscription has
    /// changed or the last push was told to ask again.
    package mutating func getSubscription(
        _ subscription: ClientSubscription, of client: TelemetryClient, now: Instant
    ) -> OnGetSubscription {
        guard client.instanceID > KafkaUUID.clusterMetadata else { return .refuse(.invalidRequest) }
        let key = Key(client)
        guard !subscription.metrics.isEmpty else {
            self.remove(key)
            return .sendSubscription
        }
        guard var instance = self.instance(key, client, subscription, now) else { return .requestNoMetrics }
        defer { self.instances[key] = instance }
        if let next = instance.nextGetAt, now < next { return .refuse(.throttlingQuotaExceeded) }
        instance.nextGetAt = now + subscription.interval - Self.tolerance
        // Clients spread their first push over a half to one and a half intervals.
        instance.nextPushAt = nil
        return .sendSubscription
    }

    /// The first step of PushTelemetry. A client need not have asked this broker for its subscription.
    ///
    /// - Parameter subscriptionID: the id in the request.
    package mutating func admitPush(
        subscriptionID: Int32, isTerminating: Bool, _ subscription: ClientSubscription, of client: TelemetryClient,
        now: Instant
    ) -> OnPush {
        guard client.instanceID > KafkaUUID.clusterMetadata else { return .respond(.invalidRequest) }
        let key = Key(client)
        guard !subscription.metrics.isEmpty else {
            self.remove(key)
            return .respond(subscriptionID == subscription.id ? .noError : .unknownSubscriptionID)
        }
        guard var instance = self.instance(key, client, subscription, now) else {
            return .respond(.throttlingQuotaExceeded)
        }
        defer { self.instances[key] = instance }
        guard !instance.client.isTerminated else { return .respond(.invalidRequest) }
        if !isTerminating, let next = instance.nextPushAt, now < next { return .respond(.throttlingQuotaExceeded) }
        instance.expiresAt = now + (isTerminating ? Self.lifetimeMin : Self.lifetime(subscription))
        instance.nextPushAt = now + subscription.interval - Self.tolerance
        guard subscriptionID == subscription.id else {
            instance.nextGetAt = nil
            return .respond(.unknownSubscriptionID)
        }
        instance.client.isTerminated = isTerminating
        instance.nextGetAt = instance.nextPushAt
        return .read
    }

    /// The second step of PushTelemetry. Returns the error code of the response.
    ///
    /// The series of the push replace the earlier ones. Sums of deltas are added up, and stay if a push leaves them out.
    /// A push that cannot be read removes all series, because they would seem current.
    package mutating func finishPush(
        _ result: Result<PushedMetrics, PushedMetrics.Refusal>, of client: TelemetryClient, time: Timestamp
    ) -> ErrorCode {
        let key = Key(client)
        // The last subscription may have been deleted since the first step.
        guard var instance = self.instances[key] else { return .unknownSubscriptionID }
        defer { self.instances[key] = instance }
        switch result {
        case .failure(let refusal):
            instance.client.isTerminated = false
            if refusal.code == .unsupportedCompressionType { instance.nextGetAt = nil }
            self.replaceSeries(of: &instance, by: [])
            return refusal.code
        case .success(let push):
            let previous = instance.client.series
            let (pushed, omitted) = Self.addingUp(push.series, to: previous)
            let allowed = min(PushedMetrics.seriesMax, previous.count + self.series.room(for: instance.source))
            self.replaceSeries(of: &instance, by: Array((pushed + omitted).prefix(allowed)))
            instance.client.pushedAt = time
            instance.client.droppedCount = push.droppedCount + push.series.count - min(pushed.count, allowed)
            self.droppedCount += instance.client.droppedCount
            return .noError
        }
    }

    /// Forgets the clients that are gone. With `Instant.distantFuture`, it forgets all.
    package mutating func expire(now: Instant) {
        for key in self.instances.filter({ $0.value.expiresAt <= now }).keys { self.remove(key) }
        // A dictionary keeps its capacity.
        if self.instances.isEmpty { self.instances = [:] }
    }

    /// The instance of a client, brought up to date with its subscription; nil if it is new and there is no room. The
    /// caller stores it.
    private mutating func instance(
        _ key: Key, _ client: TelemetryClient, _ subscription: ClientSubscription, _ now: Instant
    ) -> Instance? {
        if var instance = self.instances[key] {
            guard instance.subscriptionID != subscription.id else { return instance }
            instance.subscriptionID = subscription.id
            instance.nextGetAt = nil
            instance.nextPushAt = nil
            self.replaceSeries(of: &instance, by: instance.client.series.filter { subscription.includes($0.key.name) })
            return instance
        }
        let source = SourceBudget.Source(account: client.account, address: client.address)
        guard self.places.room(for: source) > 0 else {
            self.refusedCount += 1
            return nil
        }
        self.places.add(1, for: source)
        return Instance(
            source: source, client: PushingClient(client), subscriptionID: subscription.id,
            expiresAt: now + Self.lifetime(subscription))
    }

    private mutating func replaceSeries(of instance: inout Instance, by series: [ClientSeries]) {
        self.series.add(series.count - instance.client.series.count, for: instance.source)
        instance.client.series = series
        instance.client.seriesCount = series.count
    }

    private mutating func remove(_ key: Key) {
        guard var instance = self.instances.removeValue(forKey: key) else { return }
        self.replaceSeries(of: &instance, by: [])
        self.places.add(-1, for: instance.source)
    }

    private static func lifetime(_ subscription: ClientSubscription) -> Interval {
        max(Self.lifetimeMin, .milliseconds(3 * Int64(subscription.intervalMilliseconds)))
    }

    /// The pushed series with their deltas added to the earlier sums, and the earlier sums that were not pushed. A sum
    /// that overflows is left out, so it starts again.
    private static func addingUp(
        _ series: [ClientSeries], to previous: [ClientSeries]
    ) -> (pushed: [ClientSeries], omitted: [ClientSeries]) {
        let earlier = previous.filter(\.isDelta)
        guard !earlier.isEmpty else { return (series, []) }
        var sums = Dictionary(earlier.map { ($0.key, $0) }) { first, _ in first }
        let pushed = series.compactMap { point -> ClientSeries? in
            var point = point
            if let sum = sums.removeValue(forKey: point.key), point.isDelta, point.isCounter == sum.isCounter {
                point.value += sum.value
            }
            return point.value.isFinite ? point : nil
        }
        return (pushed, earlier.filter { sums[$0.key] != nil })
    }
}
