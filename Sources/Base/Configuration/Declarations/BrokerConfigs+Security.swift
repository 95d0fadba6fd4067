extension BrokerConfigs {
    /// Authorization, TLS and delegation tokens.
    static let security: [ConfigKey] = [
        ConfigKey(
            "authorizer.class.name", .string, "", .low,
            "The authorizer class; without it every operation is allowed."),
        ConfigKey(
            "principal.builder.class", .javaClass,
            "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder", .medium, update: .perBroker,
            "The class that determines the principal of a connection."),
        ConfigKey(
            "security.providers", .string, nil, .low,
            "Classes that add security algorithms."),
        ConfigKey(
            "connections.max.reauth.ms", .long, "0", .medium,
            "The maximum session lifetime before a client must re-authenticate; 0 for no limit."),
        ConfigKey(
            "ssl.client.auth", .string, "none", valid: .oneOf(["required", "requested", "none"]), .medium,
            update: .perBroker,
            "Whether clients need a certificate: required, requested or none."),
        ConfigKey(
            "ssl.protocol", .string, "TLSv1.3", .medium, update: .perBroker,
            "The newest TLS version to use."),
        ConfigKey(
            "ssl.enabled.protocols", .list, "TLSv1.2,TLSv1.3", valid: .list(), .medium, update: .perBroker,
            "The enabled TLS versions."),
        ConfigKey(
            "ssl.cipher.suites", .list, "", valid: .list(), .medium, update: .perBroker,
            "The enabled cipher suites; empty for the default."),
        ConfigKey(
            "ssl.provider", .string, nil, .medium, update: .perBroker,
            "The name of the security provider."),
        ConfigKey(
            "ssl.keystore.type", .string, "JKS", .medium, update: .perBroker,
            "The format of the key store: PEM, PKCS12, JKS or JCEKS."),
        ConfigKey(
            "ssl.keystore.location", .string, nil, .medium, update: .perBroker,
            "The file of the key store."),
        ConfigKey(
            "ssl.keystore.password", .password, nil, .medium, update: .perBroker,
            "The password of the key store."),
        ConfigKey(
            "ssl.keystore.key", .password, nil, .medium, update: .perBroker,
            "The private key in PEM format."),
        ConfigKey(
            "ssl.keystore.certificate.chain", .password, nil, .medium, update: .perBroker,
            "The certificate chain in PEM format."),
        ConfigKey(
            "ssl.key.password", .password, nil, .medium, update: .perBroker,
            "The password of the private key."),
        ConfigKey(
            "ssl.keymanager.algorithm", .string, "SunX509", .medium, update: .perBroker,
            "The algorithm of the key manager."),
        ConfigKey(
            "ssl.truststore.type", .string, "JKS", .medium, update: .perBroker,
            "The format of the trust store: PEM, PKCS12, JKS or JCEKS."),
        ConfigKey(
            "ssl.truststore.location", .string, nil, .medium, update: .perBroker,
            "The file of the trust store."),
        ConfigKey(
            "ssl.truststore.password", .password, nil, .medium, update: .perBroker,
            "The password of the trust store."),
        ConfigKey(
            "ssl.truststore.certificates", .password, nil, .medium, update: .perBroker,
            "The trusted certificates in PEM format."),
        ConfigKey(
            "ssl.trustmanager.algorithm", .string, "PKIX", .medium, update: .perBroker,
            "The algorithm of the trust manager."),
        ConfigKey(
            "ssl.endpoint.identification.algorithm", .string, "https", .low, update: .perBroker,
            "The algorithm for host name verification; empty disables it."),
        ConfigKey(
            "ssl.secure.random.implementation", .string, nil, .low, update: .perBroker,
            "The source of random numbers for TLS."),
        ConfigKey(
            "ssl.engine.factory.class", .javaClass, nil, .low, update: .perBroker,
            "The class that creates TLS engines."),
        ConfigKey(
            "ssl.principal.mapping.rules", .string, "DEFAULT", valid: .principalMapping, .low,
            "Rules that map the subject of a certificate to a principal."),
        ConfigKey(
            "ssl.allow.dn.changes", .boolean, "false", .low,
            "Allow a new certificate with a different subject."),
        ConfigKey(
            "ssl.allow.san.changes", .boolean, "false", .low,
            "Allow a new certificate with different subject alternative names."),
        ConfigKey(
            "delegation.token.secret.key", .password, nil, .medium,
            "The key that signs delegation tokens."),
        ConfigKey(
            "delegation.token.max.lifetime.ms", .long, "604800000", valid: .atLeast(1), .medium,
            "How long a delegation token can be renewed."),
        ConfigKey(
            "delegation.token.expiry.time.ms", .long, "86400000", valid: .atLeast(1), .medium,
            "The lifetime of a delegation token without renewal."),
        ConfigKey(
            "delegation.token.expiry.check.interval.ms", .long, "3600000", valid: .atLeast(1), .low,
            "How often expired delegation tokens are removed."),
    ]
}
