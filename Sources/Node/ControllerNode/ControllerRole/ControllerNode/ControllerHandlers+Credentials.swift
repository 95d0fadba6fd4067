import Controller
import Core
import Messages
import Networking
import Serving
import Wire

extension ControllerHandlers {
    /// AlterUserScramCredentials (51) 0. Requests contain the salted password. The stored keys are derived from it.
    var alterUserScramCredentials: ServedAPI {
        ServedAPI(.alterUserScramCredentials, AlterUserScramCredentialsRequest.validVersions) { request in
            try self.run(request, AlterUserScramCredentialsRequest.self) { controller, message, context in
                controller.alterUserScramCredentials(message, context: context, keys: Self.keys)
            }
        }
    }

    private static func keys(_ upsertion: Controller.ScramUpsertion) -> (stored: [UInt8], server: [UInt8]) {
        guard let function = ScramFunction(rawValue: upsertion.mechanism) else {
            preconditionFailure("the controller must have validated the mechanism")
        }
        let keys = ScramKeys(
            function, saltedPassword: upsertion.saltedPassword.array, salt: [], iterations: upsertion.iterations)
        return (keys.storedKey, keys.serverKey)
    }
}
