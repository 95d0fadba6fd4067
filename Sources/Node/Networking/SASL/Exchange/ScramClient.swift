import Core

/// The client side of SCRAM.
///
/// Transitions: beginning -> waiting for the server's challenge -> waiting for its signature -> ended.
struct ScramClient: Sendable {
    private enum State {
        case beginning
        case waitingForQuestion(bare: [UInt8])
        case waitingForSignature([UInt8])
        case ended
    }

    private let function: ScramFunction
    private let login: ClientLogin
    private let password: String
    private let nonce: [UInt8]
    private var state = State.beginning

    /// Four times the iterations that Kafka allows. A malicious server could otherwise keep the client busy for seconds.
    private static let iterationsMax: Int32 = 65_536

    init(_ function: ScramFunction, login: ClientLogin, password: String, nonce: [UInt8]) {
        self.function = function
        self.login = login
        self.password = password
        self.nonce = nonce
    }

    mutating func answer(_ challenge: [UInt8]) throws(LoginFailure) -> [UInt8]? {
        let state = self.state
        self.state = .ended
        switch state {
        case .beginning:
            let bare =
                Array("n=".utf8) + ScramMessage.escaped(self.login.user) + Array(",r=".utf8) + self.nonce
                + Array((self.login.isToken ? ",tokenauth=true" : "").utf8)
            self.state = .waitingForQuestion(bare: bare)
            return Array("n,,".utf8) + bare
        case .waitingForQuestion(let bare):
            return try self.prove(challenge, bare: bare)
        case .waitingForSignature(let expected):
            guard areEqualSecrets(challenge, Array("v=".utf8) + Base64.encode(expected)) else {
                throw LoginFailure("the server does not know the password of \(self.login.user)")
            }
            return nil
        case .ended:
            return nil
        }
    }

    private mutating func prove(_ challenge: [UInt8], bare: [UInt8]) throws(LoginFailure) -> [UInt8] {
        guard let asked = ScramMessage.ServerFirst(challenge), asked.nonce.starts(with: self.nonce),
            asked.nonce.count > self.nonce.count, (1...Self.iterationsMax).contains(asked.iterations)
        else { throw LoginFailure("invalid SCRAM challenge") }
        let salted = self.login.saltedPassword(
            self.function, self.password, salt: asked.salt, iterations: asked.iterations)
        let withoutProof = Array("c=biws,r=".utf8) + asked.nonce
        let comma = [UInt8(ascii: ",")]
        let message = bare + comma + challenge + comma + withoutProof
        let proof = self.function.clientProof(saltedPassword: salted, message: message)
        self.state = .waitingForSignature(
            self.function.authenticationCode(key: self.function.serverKey(saltedPassword: salted), message))
        return withoutProof + Array(",p=".utf8) + Base64.encode(proof)
    }
}
