extension BrokerConfigs {
    /// The management API and the console.
    static let management: [ConfigKey] = [
        ConfigKey(
            "apus.management.listeners", .list, "", .medium,
            "The addresses that serve the management API and the console over HTTP, as NAME://host:port. Each has the "
                + "TLS and the logins of the broker's listener NAME."),
        ConfigKey(
            "apus.http.token", .password, nil, .medium,
            "The bearer token with which other machines see the names of topics, groups and clients at "
                + "apus.http.listener. A node without this token, SASL and ACLs shows them to everyone."),
        ConfigKey(
            "apus.schema.registry.enable", .boolean, "false", .medium,
            "Whether this broker serves the schema registry, which is stored in the topic __apus_schemas. Set it on all brokers."
        ),
        ConfigKey(
            "apus.mirror.credentials.dir", .string, nil, .medium,
            "The directory with the client files that mirrors use to reach their sources. Mirrors need it on all brokers."
        ),
        ConfigKey(
            "apus.rest.consumer.instances.max", .int, "1000", valid: .atLeast(0), .low,
            "The most consumer instances of REST Proxy v2 on this broker. An account may use half of the "
                + "instances that other accounts leave free."
        ),
        ConfigKey(
            "apus.rest.consumer.idle.ms", .int, "300000", valid: .atLeast(1000), .low,
            "A consumer instance of REST Proxy v2 is deleted after this time without a request."),
        ConfigKey(
            "apus.management.allow.insecure", .boolean, "false", .medium,
            "Whether a management listener without both TLS and authentication may have an address other than loopback."
        ),
        ConfigKey(
            "apus.management.hosts", .list, "", .low,
            "Host names under which clients reach a management listener, besides IP addresses, localhost and the hosts "
                + "of this broker's listeners."),
        ConfigKey(
            "apus.management.connections.max", .int, "1024", valid: .atLeast(1), .low,
            "The maximum number of connections of each management listener; further clients wait."),
        ConfigKey(
            "apus.oidc.issuer", .string, nil, .medium,
            "The URL of the OpenID Connect provider for single sign-on, exactly as in its tokens. Set it on all nodes."),
        ConfigKey("apus.oidc.client.id", .string, nil, .medium, "The id under which the provider knows Apus."),
        ConfigKey(
            "apus.oidc.client.secret", .password, nil, .medium, "The secret of that client, unless it is public."),
        ConfigKey(
            "apus.oidc.redirect.urls", .list, "", .medium,
            "The URLs of the console as browsers see them. The console offers single sign-on only at these."),
        ConfigKey(
            "apus.oidc.signing.key", .password, nil, .medium,
            "At least 32 random bytes, equal on all brokers, that sign the tokens of 'apus login'. With it, the SASL "
                + "listeners for clients accept those tokens by OAUTHBEARER."),
        ConfigKey(
            "apus.oidc.scopes", .list, "openid", .low,
            "The scopes to ask for. Some providers renew a login only with offline_access."),
        ConfigKey(
            "apus.oidc.user.claim", .string, "sub", .low,
            "The claim that names the user. Choose one that users cannot edit; email counts only if it is verified."),
        ConfigKey(
            "apus.oidc.groups.claim", .string, "groups", .low,
            "The name or the dotted path of the claim with the user's groups; empty for no groups."),
        ConfigKey(
            "apus.oidc.refresh.interval.ms", .int, "300000", valid: .atLeast(1000), .low,
            "How often the provider is asked to confirm a login and its groups."),
        ConfigKey(
            "apus.oidc.ca.file", .string, nil, .low,
            "A PEM file with the certificate authorities of the provider, in place of the system's."),
    ]
}
