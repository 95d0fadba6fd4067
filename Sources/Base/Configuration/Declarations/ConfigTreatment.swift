import Core

/// How a config is handled.
///
/// Every config belongs to one of these cases: a config is never accepted without effect. `scripts/settings.py` checks
/// that honoured configs are read.
package enum ConfigTreatment: Hashable, Sendable {
    /// It works as documented.
    case honoured
    /// It has no effect, for this reason. Setting it to another value than its default is a warning.
    case meaningless(String)
    /// It is not supported, and operators may rely on it. Setting it to another value than its default prevents the
    /// start.
    case refused(String)

    /// How a config of a node or topic is handled.
    package static func of(_ key: ConfigKey) -> ConfigTreatment {
        if let reason = Self.refused[key.name] { return .refused(reason) }
        // These select among built-in handlers.
        if key.name == Self.serverCallback || key.name == LoginCallback.key { return .honoured }
        if key.type == .javaClass { return .refused("Java classes are not supported") }
        if let reason = Self.meaningless[key.name] { return .meaningless(reason) }
        if let group = Self.meaninglessByPrefix.first(where: { key.name.hasPrefix($0.prefix) }) {
            return .meaningless(group.reason)
        }
        return .honoured
    }

    /// How a config is handled if it has this value.
    static func of(_ key: ConfigKey, value: String) -> ConfigTreatment {
        guard key.type == .javaClass else { return .of(key) }
        let isBuiltIn =
            key.name == LoginCallback.key
            ? LoginCallback(rawValue: value.trimmed) != nil
            : Self.builtInClasses[key.name, default: []].contains {
                "org.apache.kafka.common.security.\($0)" == value.trimmed
            }
        return isBuiltIn ? .honoured : .refused("Java classes are not supported")
    }

    private static let serverCallback = "sasl.server.callback.handler.class"

    /// The classes of Kafka, other than the defaults, whose work a node does.
    private static let builtInClasses: [String: [String]] = [
        Self.serverCallback: [
            "plain.internals.PlainServerCallbackHandler", "scram.internals.ScramServerCallbackHandler",
            "oauthbearer.OAuthBearerValidatorCallbackHandler",
            "oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
        ],
        "sasl.oauthbearer.jwt.retriever.class": [
            "oauthbearer.ClientCredentialsJwtRetriever", "oauthbearer.FileJwtRetriever",
        ],
        "sasl.oauthbearer.jwt.validator.class": ["oauthbearer.BrokerJwtValidator"],
        "ssl.engine.factory.class": ["ssl.DefaultSslEngineFactory"],
    ]

    /// Configs that Kafka can change at runtime, but Apus only with a restart.
    ///
    /// Changing them at runtime is rejected, as for read-only configs.
    static func isReadAtStartOnly(_ name: String) -> Bool {
        let atStart: Set<String> = ["config.providers", "listener.security.protocol.map", "listeners"]
        return atStart.contains(name) || name.hasPrefix("sasl.")
    }

    private static let refused: [String: String] = [
        "transaction.two.phase.commit.enable": "two-phase commit is not supported",
        "security.providers": "Java classes are not supported",
    ]

    private static let java = "it only affects Java"
    private static let coordinators = "coordinators run on the network threads"
    private static let loading = "coordinators read their logs in parts of 1 MiB"
    private static let tokenTimeout = "a request for a token times out after 10 seconds"
    private static let tickets = "the Kerberos library renews tickets after half of their lifetime"
    private static let remoteThreads = "no thread waits for the store"
    private static let purgatory = "completed requests are removed at once"

    private static let meaningless: [String: String] = [
        "background.threads": "background tasks run on a single thread",
        "controller.performance.always.log.threshold.ms": "metrics show the duration of controller events",
        "controller.performance.sample.period.ms": "metrics show the duration of controller events",
        "controller.quorum.append.linger.ms": "records are written immediately",
        "delete.records.purgatory.purge.interval.requests": Self.purgatory,
        "fetch.purgatory.purge.interval.requests": Self.purgatory,
        "group.coordinator.append.linger.ms": "records of groups are written immediately",
        "group.coordinator.background.threads": Self.coordinators,
        "group.coordinator.cached.buffer.max.bytes": Self.coordinators,
        "group.coordinator.threads": Self.coordinators,
        "group.share.persister.class.name": "share state is always stored in __share_group_state",
        "internal.metadata.delete.delay.millis": "segments of the metadata log are deleted immediately",
        "internal.metadata.max.batch.size.in.bytes": "batches of the metadata log have no separate limit",
        "log.preallocate": "files are not preallocated",
        "metric.reporters": "metrics are served over HTTP; see apus.http.listener",
        "metrics.num.samples": "rates are computed by the monitoring system",
        "metrics.recording.level": "all metrics are recorded",
        "metrics.sample.window.ms": "rates are computed by the monitoring system",
        "offsets.load.buffer.size": Self.loading,
        "preallocate": "files are not preallocated",
        "producer.purgatory.purge.interval.requests": Self.purgatory,
        "queued.max.requests": "requests are not queued",
        "sasl.kerberos.kinit.cmd": "the Kerberos library requests tickets itself",
        "sasl.kerberos.min.time.before.relogin": Self.tickets,
        "server.max.startup.time.ms": "the startup time is not limited",
        "share.coordinator.append.linger.ms": "share state is written immediately",
        "share.coordinator.cached.buffer.max.bytes": Self.coordinators,
        "share.coordinator.load.buffer.size": Self.loading,
        "share.coordinator.threads": Self.coordinators,
        "share.fetch.purgatory.purge.interval.requests": Self.purgatory,
        "ssl.keymanager.algorithm": Self.java,
        "ssl.protocol": "ssl.enabled.protocols determines the TLS versions",
        "ssl.provider": Self.java,
        "ssl.secure.random.implementation": Self.java,
        "ssl.trustmanager.algorithm": Self.java,
        "transaction.state.log.load.buffer.size": Self.loading,
        "unstable.api.versions.enable": "there are no unstable versions",
        "unstable.feature.versions.enable": "there are no unstable versions",
    ]

    private static let meaninglessByPrefix: [(prefix: String, reason: String)] = [
        ("alter.log.dirs.replication.quota.window.", "moves between log directories are paced evenly"),
        ("remote.log.index.", "apus.cloud.cache.bytes limits the memory for indexes"),
        ("remote.log.manager.copier.", Self.remoteThreads),
        ("remote.log.manager.copy.quota.", "uploads are paced evenly"),
        ("remote.log.manager.expiration.", Self.remoteThreads),
        ("remote.log.manager.fetch.quota.", "reads from the store are paced evenly"),
        ("remote.log.manager.follower.", Self.remoteThreads),
        ("remote.log.manager.task.retry.", "failed requests to the store are repeated after growing pauses"),
        ("remote.log.manager.thread.", Self.remoteThreads),
        ("remote.log.metadata.", "the metadata of remote segments is in the store"),
        ("remote.log.reader.", Self.remoteThreads),
        ("remote.log.storage.manager.", "apus.cloud.store names the store, which needs no plugin"),
        ("sasl.kerberos.ticket.renew.", Self.tickets),
        ("sasl.login.connect.", Self.tokenTimeout),
        ("sasl.login.read.", Self.tokenTimeout),
        ("sasl.login.refresh.", "a token is replaced after 80 % of its lifetime"),
        ("sasl.login.retry.", "a failed request for a token is repeated at most once per second"),
        ("sasl.oauthbearer.assertion.", "nodes request tokens with a client secret, not with an assertion"),
        ("follower.fetch.last.tiered.", "a new follower always starts after the last tiered offset"),
        ("kafka.metrics.", "metrics are served over HTTP; see apus.http.listener"),
    ]
}
