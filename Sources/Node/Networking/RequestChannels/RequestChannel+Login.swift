import Core
import Messages
import System
import Wire

/// SASL authentication before the first request, and re-authentication before the session expires (KIP-368).
extension RequestChannel {
    /// The part of the session lifetime after which the channel re-authenticates, in percent.
    private static let renewalPercent: Int64 = 85

    /// Authenticates this process. Requests can be sent afterwards.
    func logIn(_ login: ClientLogin) {
        var handshake = SaslHandshakeRequest()
        handshake.mechanism = login.mechanism.rawValue
        // Before Kafka 1.0, version 0 of the handshake is followed by bare tokens.
        let version: Int16 = self.version(of: .saslAuthenticate, newest: 2) == nil ? 0 : 1
        self.transmit(handshake, version: version, timeout: self.setupTimeout) { [weak self] result in
            switch result {
            case .failure(.disconnected): return
            case .failure(let error): self?.fail("\(error)")
            case .success(let response) where response.errorCode != .noError:
                let offered = response.mechanisms.joined(separator: ", ")
                self?.fail("\(login) was rejected with \(response.errorCode); the peer supports \(offered)")
            case .success: self?.beginExchange(login)
            }
        }
    }

    private func beginExchange(_ login: ClientLogin) {
        self.answer([], login.begin(host: self.configuration.host), lifetime: 0)
    }

    /// Computes the next token on another thread, because this may take milliseconds, and with Kerberos much longer.
    ///
    /// - Parameter lifetime: the session lifetime in milliseconds if the authentication is complete; 0 for no limit.
    private func answer(_ challenge: [UInt8], _ exchange: ClientExchange, lifetime: Int64) {
        guard let connection = self.connection else { return }
        let compute: @Sendable () -> Void = {
            var exchange = exchange
            let token = Result { () throws(LoginFailure) in try exchange.answer(challenge) }
            self.loop.execute { [exchange] in
                // The connection may have been replaced meanwhile.
                guard connection === self.connection else { return }
                switch token {
                case .failure(let failure): self.fail("\(failure)")
                case .success(let token?): self.send(token, exchange)
                case .success(nil): self.finish(lifetime: lifetime)
                }
            }
        }
        let isAccepted =
            exchange.mayWaitForNetwork
            ? self.network.clientLogins.submit(compute) : self.network.blocking.submit(compute)
        if !isAccepted { self.fail("too many pending authentications") }
    }

    private func send(_ token: [UInt8], _ exchange: ClientExchange) {
        guard let version = self.version(of: .saslAuthenticate, newest: 2) else {
            return self.send(bare: token, exchange)
        }
        var request = SaslAuthenticateRequest()
        request.authBytes = ByteSlice(token)
        self.transmit(request, version: version, timeout: self.setupTimeout) { [weak self] result in
            switch result {
            case .failure(.disconnected): return
            case .failure(let error): self?.fail("\(error)")
            case .success(let response) where response.errorCode != .noError:
                self?.rejected(response.errorMessage ?? "\(response.errorCode)")
            case .success(let response):
                self?.answer(response.authBytes.array, exchange, lifetime: response.sessionLifetimeMs)
            }
        }
    }

    private func send(bare token: [UInt8], _ exchange: ClientExchange) {
        guard exchange.awaitsToken else {
            self.transmit(bare: token, completion: nil)
            return self.finish(lifetime: 0)
        }
        self.transmit(bare: token) { [weak self] in self?.answer($0, exchange, lifetime: 0) }
    }

    private func finish(lifetime: Int64) {
        self.renew(after: lifetime)
        if self.isOpen { self.endRenewal() } else { self.opened() }
    }

    private func rejected(_ reason: String) {
        self.fail(self.configuration.login?.isASCII == false ? reason + ClientLogin.encodingAdvice : reason)
    }

    private func fail(_ reason: String) {
        self.connection?.close(.authenticationFailed(reason))
    }

    // MARK: Re-authentication

    private func renew(after lifetime: Int64) {
        guard lifetime > 0, let login = self.configuration.login else { return }
        let wait = Interval.milliseconds(min(lifetime, 86_400_000) * Self.renewalPercent / 100)
        self.renewal = self.loop.schedule(after: wait) { [weak self] in
            guard let self else { return }
            self.renewal = nil
            if login.mechanism == .oauthBearer { self.renewToken(login) } else { self.beginRenewal(login) }
        }
    }

    /// Gets the token before the re-authentication begins, so that a slow issuer does not delay requests.
    private func renewToken(_ login: ClientLogin) {
        guard let connection = self.connection else { return }
        let isAccepted = self.network.clientLogins.submit {
            let current = Result { () throws(LoginFailure) in try login.withCurrentToken() }
            self.loop.execute {
                guard connection === self.connection else { return }
                switch current {
                case .failure(let failure): self.fail("\(failure)")
                case .success(let login): self.beginRenewal(login)
                }
            }
        }
        if !isAccepted { self.fail("too many pending authentications") }
    }

    private func beginRenewal(_ login: ClientLogin) {
        guard self.isOpen else { return }
        // The peer accepts no other requests during re-authentication.
        self.held = []
        self.logIn(login)
    }

    /// Sends the delayed requests. If the connection was lost, they fail.
    func endRenewal() {
        let held = self.held ?? []
        self.held = nil
        for request in held { request() }
        guard !self.isOpen, let renewal = self.renewal else { return }
        self.loop.cancel(renewal)
        self.renewal = nil
    }
}
