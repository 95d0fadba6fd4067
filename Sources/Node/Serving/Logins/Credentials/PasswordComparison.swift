import Core
import Messages
import Metadata
import Networking
import Wire

extension ScramCredentials {
    /// Lets a client find out whether a user has a password, without sending or storing it. Only those who may set
    /// passwords may ask, because a wrong guess is not delayed like a failed login.
    ///
    /// The body has `user`, `mechanism` and `fingerprint`. The response has `matches`, and for an existing credential the
    /// `salt` and `iterations` from which the caller derives the fingerprint.
    package func serveComparisons(on calls: NodeCalls) {
        calls.serveCommand(at: ScramKeys.comparisonPath) { request, caller, reply in
            var response = CommandResponse()
            if !caller.allows(.alter, on: .cluster, ResourceType.clusterName) {
                response.status = 403
            } else if let answer = self.compare(request.body) {
                response.status = 200
                response.body = ByteSlice(Array(answer.text.utf8))
            } else {
                response.status = 400
            }
            reply(response)
        }
    }

    /// Nil for an invalid body.
    private func compare(_ body: ByteSlice) -> JSONValue? {
        guard body.count <= 64 << 10, let json = JSONValue(body.array), let user = json["user"]?.string,
            let function = Mechanism(rawValue: json["mechanism"]?.string ?? "")?.scram,
            let given = json["fingerprint"]?.string
        else { return nil }
        guard let keys = self.keys(of: user, function) else { return JSONValue.object(["matches": .boolean(false)]) }
        let matches = areEqualSecrets(Array(given.utf8), Array(keys.fingerprint.utf8))
        let salt = String(decoding: Base64.encode(keys.salt), as: UTF8.self)
        return JSONValue.object([
            "matches": .boolean(matches), "salt": .string(salt), "iterations": .integer(Int64(keys.iterations)),
        ])
    }
}
