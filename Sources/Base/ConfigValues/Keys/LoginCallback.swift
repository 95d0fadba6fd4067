/// The supported login callback handlers: Kafka's built-in classes for OAUTHBEARER.
package enum LoginCallback: String, Sendable {
    /// Gets tokens from `sasl.oauthbearer.token.endpoint.url`.
    case issued = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler"
    /// Creates unsigned tokens from JAAS options. This is the default.
    case unsigned =
        "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler"

    /// The config that selects the handler.
    package static let key = "sasl.login.callback.handler.class"
}
