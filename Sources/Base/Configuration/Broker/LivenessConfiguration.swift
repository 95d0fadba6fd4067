package import Core

/// Heartbeats, sessions and fencing of brokers.
package struct LivenessConfiguration: Hashable, Sendable {
    package var heartbeatInterval: Interval
    package var sessionTimeout: Interval
    /// How long after its controller connection breaks a broker is fenced, unless it reconnects; zero waits for the
    /// session timeout.
    package var disconnectFencing: Interval
    package var registrationTimeout: Interval
    package var controlledShutdownEnable: Bool

    init(_ settings: ConfigSettings) {
        self.heartbeatInterval = settings.interval("broker.heartbeat.interval.ms")
        self.sessionTimeout = settings.interval("broker.session.timeout.ms")
        self.disconnectFencing = settings.interval("apus.broker.disconnect.fencing.ms")
        self.registrationTimeout = settings.interval("initial.broker.registration.timeout.ms")
        self.controlledShutdownEnable = settings.boolean("controlled.shutdown.enable")
    }
}
