package import Core

/// The properties of the network, the machines and the disks in a world: latencies, buffer sizes and timeouts. They are
/// drawn from the seed or have default values.
package struct WorldConditions: Hashable, Sendable {
    /// The size of the socket buffers for one direction of a connection, in bytes.
    package var window = 256 * 1024
    /// One of this many sent pieces arrives in two parts; 0 for none.
    package var splitOneOf: UInt64 = 16
    /// The time after which a sender closes a connection whose peer does not respond.
    package var patience = Interval.seconds(10)
    package var nearLatency = Interval.microseconds(50)
    package var farLatency = Interval.microseconds(500)
    /// The maximum duration of a flush in nanoseconds.
    package var diskDelayMax: Int64 = 200_000
    /// Whether unflushed writes may be at a wrong position after a power loss.
    package var misdirectsWrites = false

    package init() {}

    /// Draws the properties of a world.
    package init(_ tree: RandomTree) {
        var random = tree.generator
        func pick<Value>(_ values: [Value]) -> Value { values[Int.random(in: values.indices, using: &random)] }
        self.window = pick([8192, 65_536, 262_144, 262_144])
        self.splitOneOf = pick([0, 4, 16, 64])
        self.patience = .seconds(pick([3, 8, 15]))
        self.nearLatency = .microseconds(pick([20, 50, 200]))
        self.farLatency = .microseconds(pick([200, 500, 500, 2000]))
        self.diskDelayMax = pick([50_000, 200_000, 200_000, 2_000_000, 10_000_000])
        self.misdirectsWrites = Bool.random(using: &random)
    }

    /// Applies the properties of the network. Must be called before machines are added.
    package func shape(_ world: World) {
        precondition(world.network.machines.isEmpty, "the properties must be set before machines are added")
        world.network.window = self.window
        world.network.splitOneOf = self.splitOneOf
        world.network.patience = self.patience
        world.network.nearLink = SimulatedLink(latency: self.nearLatency, jitter: self.nearLatency)
        world.network.farLink = SimulatedLink(latency: self.farLatency, jitter: self.farLatency)
    }

    /// Applies the properties of the machines in a cluster.
    package func shape(_ cluster: SimulatedCluster) {
        cluster.faultModel.misdirectsWrites = self.misdirectsWrites
        for node in cluster.nodes { node.machine.diskDelays = 10_000...self.diskDelayMax }
    }
}
