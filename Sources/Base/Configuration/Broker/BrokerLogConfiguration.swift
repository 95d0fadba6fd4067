package import Core

/// Configs of a broker's logs that are not topic configs.
package struct BrokerLogConfiguration: Hashable, Sendable {
    package var directories: [String]
    package var retentionCheckInterval: Interval
    package var flushCheckInterval: Interval
    package var recoveryCheckpointInterval: Interval
    package var startOffsetCheckpointInterval: Interval
    package var initialTaskDelay: Interval
    package var directoryFailureTimeout: Interval
    /// How long stray partition directories are kept; nil keeps them forever.
    package var strayDeleteDelay: Interval?
    /// The duration of a pass of the scrub, from 100 ms to ten years; nil if there is no scrub.
    package var scrubInterval: Interval?
    package var producerExpirationCheckInterval: Interval

    init(_ settings: ConfigSettings, directories: [String]) {
        self.directories = directories
        self.retentionCheckInterval = settings.interval("log.retention.check.interval.ms")
        self.flushCheckInterval = settings.interval("log.flush.scheduler.interval.ms")
        self.recoveryCheckpointInterval = settings.interval("log.flush.offset.checkpoint.interval.ms")
        self.startOffsetCheckpointInterval = settings.interval("log.flush.start.offset.checkpoint.interval.ms")
        self.initialTaskDelay = settings.interval("log.initial.task.delay.ms")
        self.directoryFailureTimeout = settings.interval("log.dir.failure.timeout.ms")
        let strayDelay = settings.integer("apus.log.stray.delete.delay.ms")
        self.strayDeleteDelay = strayDelay < 0 ? nil : .milliseconds(strayDelay)
        let scrub = settings.integer("apus.log.scrub.interval.ms")
        self.scrubInterval = scrub < 0 ? nil : .milliseconds(min(max(scrub, 100), 3650 * 86_400_000))
        self.producerExpirationCheckInterval = settings.interval("producer.id.expiration.check.interval.ms")
    }
}

extension BrokerConfiguration {
    /// How long the objects and the table of a topic that the metadata lacks are kept; nil keeps them forever.
    /// They may be its only copy, so they expire only on request.
    package var storedStrayDeleteDelay: Interval? {
        self.isSet("apus.log.stray.delete.delay.ms") ? self.log.strayDeleteDelay : nil
    }
}
