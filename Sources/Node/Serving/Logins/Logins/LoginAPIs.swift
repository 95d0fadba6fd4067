extension ServedAPIs {
    /// The APIs for logins, and those that describe users and tokens on controllers.
    package static func logins(metadata: PublishedMetadata, tokens: DelegationTokens?) -> ServedAPIs {
        ServedAPIs { place in
            switch place {
            case .broker: LateLoginHandlers.apis
            case .controller:
                LateLoginHandlers.apis + [
                    DescribeScramCredentialsHandler(metadata: metadata).api,
                    DescribeTokensHandler(metadata: metadata, tokens: tokens).api,
                ]
            case .forwarded: []
            }
        }
    }

    /// The APIs of a broker for users and tokens.
    package static func credentials(
        metadata: PublishedMetadata, tokens: DelegationTokens?, forwarded: ForwardedHandler, threads: RequestThreads
    ) -> ServedAPIs {
        ServedAPIs { place in
            guard place == .broker else { return [] }
            return [DescribeScramCredentialsHandler(metadata: metadata).api.handling(threads.always)]
                + BrokerTokenHandlers(forwarded: forwarded, metadata: metadata, tokens: tokens, threads: threads).apis
        }
    }
}
