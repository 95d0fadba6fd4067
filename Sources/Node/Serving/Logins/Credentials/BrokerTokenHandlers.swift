import Core
import Messages

/// CreateDelegationToken (38) 0-3, RenewDelegationToken (39) 0-2, ExpireDelegationToken (40) 0-2 and
/// DescribeDelegationToken (41) 0-3 of brokers.
///
/// The broker checks the connection of the client, which the controller does not know, and forwards all requests that
/// change tokens.
struct BrokerTokenHandlers: Sendable {
    let forwarded: ForwardedHandler
    let metadata: PublishedMetadata
    /// Nil if delegation tokens are disabled.
    let tokens: DelegationTokens?
    let threads: RequestThreads

    private static let notAllowed = ErrorCode.delegationTokenRequestNotAllowed

    var apis: [ServedAPI] {
        [
            ServedAPI(.createDelegationToken, CreateDelegationTokenRequest.validVersions) { request in
                guard !request.mayUseTokenAPIs else {
                    return try self.forwarded.handle(request, CreateDelegationTokenRequest.self)
                }
                let message = try request.decode(CreateDelegationTokenRequest.self)
                request.respond(message.refused(with: Self.notAllowed, requester: request.caller.principal))
            },
            ServedAPI(.renewDelegationToken, RenewDelegationTokenRequest.validVersions) { request in
                guard !request.mayUseTokenAPIs else {
                    return try self.forwarded.handle(request, RenewDelegationTokenRequest.self)
                }
                try request.refuse(RenewDelegationTokenRequest.self, with: Self.notAllowed)
            },
            ServedAPI(.expireDelegationToken, ExpireDelegationTokenRequest.validVersions) { request in
                guard !request.mayUseTokenAPIs else {
                    return try self.forwarded.handle(request, ExpireDelegationTokenRequest.self)
                }
                try request.refuse(ExpireDelegationTokenRequest.self, with: Self.notAllowed)
            },
            DescribeTokensHandler(metadata: self.metadata, tokens: self.tokens).api
                .handling(self.threads.always),
        ]
    }
}
