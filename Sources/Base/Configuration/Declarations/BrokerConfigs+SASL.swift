extension BrokerConfigs {
    /// SASL.
    static let sasl: [ConfigKey] = [
        ConfigKey(
            "sasl.enabled.mechanisms", .list, "GSSAPI", valid: .list(), .medium, update: .perBroker,
            "The enabled SASL mechanisms."),
        ConfigKey(
            "sasl.mechanism.inter.broker.protocol", .string, "GSSAPI", .medium, update: .perBroker,
            "The SASL mechanism between brokers."),
        ConfigKey(
            "sasl.mechanism.controller.protocol", .string, "GSSAPI", .high,
            "The SASL mechanism for connections to controllers."),
        ConfigKey(
            "sasl.jaas.config", .password, nil, .medium, update: .perBroker,
            "The JAAS login module of a listener and mechanism."),
        ConfigKey(
            "sasl.server.callback.handler.class", .javaClass, nil, .medium,
            "The callback handler class of a server's SASL mechanism."),
        ConfigKey(
            "sasl.client.callback.handler.class", .javaClass, nil, .medium,
            "The callback handler class of a client's SASL mechanism."),
        ConfigKey(
            "sasl.login.class", .javaClass, nil, .medium,
            "The login class."),
        ConfigKey(
            "sasl.login.callback.handler.class", .javaClass, nil, .medium,
            "The callback handler class of the login."),
        ConfigKey(
            "sasl.server.max.receive.size", .int, "524288", .medium,
            "The maximum size of a request before authentication."),
        ConfigKey(
            "sasl.kerberos.service.name", .string, nil, .medium, update: .perBroker,
            "The Kerberos service name of the brokers."),
        ConfigKey(
            "sasl.kerberos.kinit.cmd", .string, "/usr/bin/kinit", .medium, update: .perBroker,
            "The path of kinit."),
        ConfigKey(
            "sasl.kerberos.min.time.before.relogin", .long, "60000", .medium, update: .perBroker,
            "The minimum time between two Kerberos logins."),
        ConfigKey(
            "sasl.kerberos.principal.to.local.rules", .list, "DEFAULT", valid: .list(), .medium, update: .perBroker,
            "Rules that map Kerberos principals to short names."),
        ConfigKey(
            "sasl.kerberos.ticket.renew.jitter", .double, "0.05", .medium, update: .perBroker,
            "The random jitter of the renewal time."),
        ConfigKey(
            "sasl.kerberos.ticket.renew.window.factor", .double, "0.8", .medium, update: .perBroker,
            "The part of a ticket's lifetime after which it is renewed."),
        ConfigKey(
            "sasl.login.connect.timeout.ms", .int, nil, .low,
            "The connection timeout of the identity provider."),
        ConfigKey(
            "sasl.login.read.timeout.ms", .int, nil, .low,
            "The read timeout of the identity provider."),
        ConfigKey(
            "sasl.login.refresh.buffer.seconds", .short, "300", .medium, update: .perBroker,
            "The minimum time between the renewal and the expiration of a credential."),
        ConfigKey(
            "sasl.login.refresh.min.period.seconds", .short, "60", .medium, update: .perBroker,
            "The minimum time between two renewals of a credential."),
        ConfigKey(
            "sasl.login.refresh.window.factor", .double, "0.8", .medium, update: .perBroker,
            "The part of a credential's lifetime after which it is renewed."),
        ConfigKey(
            "sasl.login.refresh.window.jitter", .double, "0.05", .medium, update: .perBroker,
            "The random jitter of the renewal time of a credential."),
        ConfigKey(
            "sasl.login.retry.backoff.ms", .long, "100", .low,
            "The initial backoff after a failed login."),
        ConfigKey(
            "sasl.login.retry.backoff.max.ms", .long, "10000", .low,
            "The maximum backoff after failed logins."),
        ConfigKey(
            "sasl.oauthbearer.allow.unverified.audience", .boolean, "false", .medium,
            "Without an expected audience, accepts tokens for any audience."),
        ConfigKey(
            "sasl.oauthbearer.allow.unverified.issuer", .boolean, "false", .medium,
            "Without an expected issuer, accepts tokens of any issuer."),
        ConfigKey(
            "sasl.oauthbearer.assertion.algorithm", .string, "RS256", valid: .oneOfIgnoringCase(["ES256", "RS256"]),
            .medium,
            "The algorithm that signs a JWT assertion."),
        ConfigKey(
            "sasl.oauthbearer.assertion.claim.aud", .string, nil, .medium,
            "The audience claim of the assertion."),
        ConfigKey(
            "sasl.oauthbearer.assertion.claim.exp.seconds", .int, "300", valid: .between(0, 86400), .low,
            "The lifetime of the assertion in seconds."),
        ConfigKey(
            "sasl.oauthbearer.assertion.claim.iss", .string, nil, .medium,
            "The issuer claim of the assertion."),
        ConfigKey(
            "sasl.oauthbearer.assertion.claim.jti.include", .boolean, "false", .medium,
            "Whether the assertion has a jti claim."),
        ConfigKey(
            "sasl.oauthbearer.assertion.claim.nbf.seconds", .int, "60", valid: .between(0, 3600), .low,
            "How many seconds in the past the assertion becomes valid."),
        ConfigKey(
            "sasl.oauthbearer.assertion.claim.sub", .string, nil, .medium,
            "The subject claim of the assertion."),
        ConfigKey(
            "sasl.oauthbearer.assertion.file", .string, nil, .medium,
            "A file with the assertion."),
        ConfigKey(
            "sasl.oauthbearer.assertion.private.key.file", .string, nil, .medium,
            "The key that signs the assertion."),
        ConfigKey(
            "sasl.oauthbearer.assertion.private.key.passphrase", .password, nil, .medium,
            "The passphrase of the key that signs the assertion."),
        ConfigKey(
            "sasl.oauthbearer.assertion.template.file", .string, nil, .medium,
            "A template with further claims of the assertion."),
        ConfigKey(
            "sasl.oauthbearer.client.credentials.client.id", .string, nil, .medium,
            "The client id for a token by client credentials."),
        ConfigKey(
            "sasl.oauthbearer.client.credentials.client.secret", .password, nil, .medium,
            "The client secret for a token by client credentials."),
        ConfigKey(
            "sasl.oauthbearer.clock.skew.seconds", .int, "30", .low,
            "The allowed clock difference when the times of a token are checked."),
        ConfigKey(
            "sasl.oauthbearer.expected.audience", .list, "", valid: .list(), .high,
            "The expected audiences of a token, one of which must match."),
        ConfigKey(
            "sasl.oauthbearer.expected.issuer", .string, nil, .high,
            "The expected issuer of a token."),
        ConfigKey(
            "sasl.oauthbearer.jwks.endpoint.url", .string, nil, .medium,
            "The URL of the JWKS with the keys that sign tokens."),
        ConfigKey(
            "sasl.oauthbearer.jwks.endpoint.refresh.ms", .long, "3600000", .low,
            "How often the JWKS is refreshed."),
        ConfigKey(
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", .long, "100", .low,
            "The initial backoff after a failed request for the JWKS."),
        ConfigKey(
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", .long, "10000", .low,
            "The maximum backoff after failed requests for the JWKS."),
        ConfigKey(
            "sasl.oauthbearer.jwt.retriever.class", .javaClass,
            "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", .medium,
            "The class that retrieves tokens."),
        ConfigKey(
            "sasl.oauthbearer.jwt.validator.class", .javaClass,
            "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", .medium,
            "The class that validates tokens."),
        ConfigKey(
            "sasl.oauthbearer.scope", .string, nil, .medium,
            "The scope of requested tokens."),
        ConfigKey(
            "sasl.oauthbearer.scope.claim.name", .string, "scope", .low,
            "The claim with the scope."),
        ConfigKey(
            "sasl.oauthbearer.sub.claim.name", .string, "sub", .low,
            "The claim with the subject."),
        ConfigKey(
            "sasl.oauthbearer.token.endpoint.url", .string, nil, .medium,
            "The URL of the token endpoint."),
    ]
}
