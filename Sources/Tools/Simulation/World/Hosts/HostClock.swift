package import Core

/// The clocks of a machine, which run slightly too fast or too slow. The wall clock may also jump.
package struct HostClock: Hashable, Sendable {
    /// How much too fast both clocks are, in parts per million.
    package var drift: Int64
    /// The time of the monotonic clock at the start of the world.
    package var start: Instant
    /// The time of the wall clock at the start of the world, in milliseconds since 1970-01-01 UTC.
    package var wallStart: Int64

    package init(drift: Int64, start: Instant, wallStart: Int64) {
        precondition(abs(drift) < 100_000, "the drift must be less than 10 %")
        self.drift = drift
        self.start = start
        self.wallStart = wallStart
    }

    private func elapsed(_ world: Instant) -> Int64 {
        world.nanoseconds + world.nanoseconds / 1_000_000 * self.drift
            + world.nanoseconds % 1_000_000 * self.drift / 1_000_000
    }

    /// The time of the monotonic clock at a virtual time.
    package func monotonic(at world: Instant) -> Instant {
        Instant(nanoseconds: self.start.nanoseconds + self.elapsed(world))
    }

    /// The time of the wall clock at a virtual time.
    package func wall(at world: Instant) -> Timestamp {
        Timestamp(self.wallStart + self.elapsed(world) / 1_000_000)
    }

    /// The first virtual time at which the monotonic clock shows at least `instant`. For earlier instants it is the
    /// start of the world, and for instants beyond its range the latest possible time.
    package func world(at instant: Instant) -> Instant {
        guard instant < .distantFuture else { return .distantFuture }
        guard instant > self.start else { return Instant(nanoseconds: 0) }
        let wanted = instant.nanoseconds - self.start.nanoseconds
        let rate = 1_000_000 + self.drift
        var moment = wanted / rate * 1_000_000 + wanted % rate * 1_000_000 / rate
        while self.elapsed(Instant(nanoseconds: moment)) < wanted { moment += 1 }
        return Instant(nanoseconds: moment)
    }
}
