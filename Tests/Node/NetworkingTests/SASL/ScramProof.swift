import Core
import Networking

/// Invalid last messages of SCRAM with a matching proof.
enum ScramProof {
    static func message(first: String, question: String, withoutProof: String, password: String) -> [UInt8] {
        let parts = question.split(separator: ",").map(String.init)
        let salt = Base64.decode(Array(parts[1].dropFirst(2).utf8)) ?? []
        let function = ScramFunction.sha256
        let salted = function.saltedPassword(password, salt: salt, iterations: Int32(parts[2].dropFirst(2)) ?? 0)
        let proof = function.clientProof(
            saltedPassword: salted, message: Array("\(first),\(question),\(withoutProof)".utf8))
        return Array("\(withoutProof),p=".utf8) + Base64.encode(proof)
    }
}
