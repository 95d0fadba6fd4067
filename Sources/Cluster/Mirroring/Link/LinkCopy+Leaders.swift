package import Core
package import Metadata
import Replication

/// Finds the leaders at the source, and keeps a line to each leader.
extension LinkCopy {
    struct Lookup {
        /// The partitions that have no route, or whose leader cannot be reached.
        var names: Set<TopicPartition> = []
        var nextAt = Instant(nanoseconds: 0)
        var backoff = Backoff(first: .milliseconds(20), maximum: .seconds(1))
        var inFlight: (topics: Set<String>, since: Instant)?
    }

    /// After this time without a connection, a leader of the source is reported.
    private static let connectPatience = Interval.seconds(5)
    private static let lookupTimeout = Interval.seconds(5)

    /// The brokers of the source to which the driver must keep connections, in ascending order.
    package var leaders: [NodeID] { self.lines.keys.sorted() }

    // MARK: - Connections

    /// Takes the present state of the connection to a leader; nil if it is not open.
    package mutating func observe(_ connection: SourceConnection?, to node: NodeID, _ view: some CopyView) {
        guard let state = self.lines[node]?.state else { return }
        switch state {
        case .connecting:
            guard let connection else { return }
            let number = self.schemas.connected()
            self.lines[node]?.state = .open(connection, number: number)
        case .open:
            if connection == nil { self.lose(node, view) }
        }
    }

    /// The partitions of a line without a connection may have other leaders by now, so they are looked up again.
    mutating func checkReach(of node: NodeID, _ view: some CopyView) {
        guard let line = self.lines[node], case .connecting(let since) = line.state else { return }
        if view.now - since >= self.lookup.backoff.maximum { self.lookup.names.formUnion(line.names) }
        guard view.now - since >= Self.connectPatience else { return }
        let address = view.address(of: node).map { " at \($0)" } ?? ""
        let problem = MirrorProblem(
            "broker \(node) of the source cannot be reached\(address); check that it runs, and its advertised.listeners"
        )
        for name in line.names { self.partitions[name]?.problem = problem }
    }

    /// The connection to a leader is lost. The leader may come back with another log.
    mutating func lose(_ node: NodeID, _ view: some CopyView) {
        for name in self.lines[node]?.names.sorted() ?? [] { self.unroute(name, view) }
    }

    mutating func unroute(_ name: TopicPartition, problem: MirrorProblem? = nil, _ view: some CopyView) {
        if let problem { self.partitions[name]?.problem = problem }
        self.settle(name, view)
        if let node = self.partitions[name]?.route?.leader {
            self.lines[node]?.remove(name)
            if self.lines[node]?.names.isEmpty == true { self.lines[node] = nil }
        }
        self.partitions[name]?.loseRoute()
        self.waiting[name] = nil
        self.lookup.names.insert(name)
        self.lookup.nextAt = min(self.lookup.nextAt, view.now + self.lookup.backoff.pause)
    }

    // MARK: - Lookups

    /// Asks for the leaders that are missing. Returns when the next lookup is due.
    mutating func findLeaders(now: Instant) -> Instant? {
        guard !self.lookup.names.isEmpty, self.lookup.inFlight == nil else { return nil }
        guard now >= self.lookup.nextAt else { return self.lookup.nextAt }
        let wanted = self.lookup.names.compactMap { self.partitions[$0] }.filter(\.isWanted)
        let topics = Set(wanted.filter { $0.lookupAt <= now }.map(\.id.name.topic))
        guard !topics.isEmpty else {
            let soonest = wanted.map(\.lookupAt).min()
            self.lookup.nextAt = soonest ?? now + self.lookup.backoff.maximum
            return soonest
        }
        self.lookup.inFlight = (topics, now)
        self.effects.append(.findLeaders(topics: topics.sorted(), deadline: now + Self.lookupTimeout))
        return nil
    }

    /// The source has answered the lookup. `route` reads a partition from the answer.
    ///
    /// - Returns: whether the driver may connect to the brokers of the answer; false if another cluster has answered.
    package mutating func leadersFound(
        in clusterID: String?, _ view: some CopyView, route: (TopicPartition) -> SourceRoute
    ) -> Bool {
        if let problem = MirrorProblem(otherCluster: clusterID, self.link) {
            self.lookupFailed(problem, now: view.now)
            return false
        }
        let topics = self.endLookup(now: view.now)
        self.reporting.sourceProblem = nil
        for name in self.lookup.names.sorted() where topics.contains(name.topic) {
            self.assign(route(name), to: name, view)
        }
        return true
    }

    /// The source has not answered the lookup.
    package mutating func lookupFailed(_ problem: MirrorProblem, now: Instant) {
        _ = self.endLookup(now: now)
        self.note(problem)
    }

    /// Returns the topics that were asked for.
    private mutating func endLookup(now: Instant) -> Set<String> {
        guard let asked = self.lookup.inFlight.take() else { preconditionFailure("no lookup is in flight") }
        self.lookup.nextAt = now + self.lookup.backoff.next()
        if now - asked.since >= self.lookup.backoff.maximum { self.lookup.backoff.saturate() }
        return asked.topics
    }

    private mutating func assign(_ route: SourceRoute, to name: TopicPartition, _ view: some CopyView) {
        guard let partition = self.partitions[name], partition.isWanted, partition.lookupAt <= view.now else { return }
        self.partitions[name]?.delayLookup(now: view.now)
        guard partition.mirror.mayBeCopy(of: route.topicID) else {
            // The keeper fails the topic.
            return self.unroute(name, problem: MirrorProblem(TopicPlan.createdAgain), view)
        }
        guard route.leader >= 0 else {
            self.partitions[name]?.problem = MirrorProblem(answer: route.error ?? .leaderNotAvailable)
            return
        }
        if partition.route?.hasLeader(of: route) != true {
            self.unroute(name, view)
            if self.lines[route.leader] == nil {
                let id = LineID(node: route.leader, number: self.nextNumber())
                self.lines[route.leader] = SourceLine(id, now: view.now)
            }
            self.lines[route.leader]?.add(name, topicID: route.topicID)
            self.partitions[name]?.route = route
            self.waiting[name] = view.now
        }
        self.lookup.names.remove(name)
    }
}

extension MirrorProblem {
    /// Nil if `clusterID` is the id of the link's source.
    package init?(otherCluster clusterID: String?, _ link: MirrorLink) {
        guard let expected = link.sourceClusterID, clusterID != expected else { return nil }
        self.init(
            "\(link.file) leads to cluster \(clusterID?.excerpt ?? "without an id"), and not to \(expected); correct its bootstrap.servers",
            isRefusal: true)
    }
}
