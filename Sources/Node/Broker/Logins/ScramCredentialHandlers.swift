import ApusCore
import Authorization
import ClusterMetadata
import Controller
import KafkaPrimitives
import KafkaProtocol
import SASL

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

/// DescribeUserScramCredentials, key 50, version 0: the users with SCRAM credentials, and the iterations of each
/// mechanism. The response contains neither salts nor keys.
struct DescribeScramCredentialsHandler: Sendable {
    let metadata: PublishedMetadata

    var api: ServedAPI {
        ServedAPI(.describeUserScramCredentials, DescribeUserScramCredentialsRequest.validVersions) {
            try self.handle($0)
        }
    }

    private func handle(_ request: Request) throws {
        let message = try request.decode(DescribeUserScramCredentialsRequest.self)
        let credentials = self.metadata.current.image.scramCredentials
        var response = DescribeUserScramCredentialsResponse()
        response.errorMessage = nil
        let asked = (message.users ?? []).map { ExactText($0.name) }
        // Both null and an empty list request all users.
        let names = Set(asked.isEmpty ? credentials.keys.map { ExactText($0.user) } : asked)
        let repeated = Set(Dictionary(grouping: asked) { $0 }.filter { $0.value.count > 1 }.keys)
        response.results = names.sorted().map { name in
            Self.describe(name.text, credentials, isRepeated: repeated.contains(name))
        }
        request.respond(response)
    }

    private static func describe(
        _ name: String, _ credentials: PersistentDictionary<ScramCredential.Key, ScramCredential>, isRepeated: Bool
    ) -> DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult {
        var result = DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult()
        result.user = name
        let isKnown = ScramCredential.mechanisms.contains { credentials[.init(user: name, mechanism: $0)] != nil }
        if isRepeated {
            result.errorCode = .duplicateResource
            result.errorMessage =
                "Cannot describe SCRAM credentials for the same user twice in a single request: \(name)"
        } else if !isKnown {
            result.errorCode = .resourceNotFound
            result.errorMessage = "Attempt to describe a user credential that does not exist: \(name)"
        } else {
            result.errorMessage = nil
            result.credentialInfos = ScramFunction.allCases.compactMap { function in
                let key = ScramCredential.Key(user: name, mechanism: function.rawValue)
                guard let credential = credentials[key] else { return nil }
                var entry = DescribeUserScramCredentialsResponse.CredentialInfo()
                entry.mechanism = function.rawValue
                entry.iterations = credential.iterations
                return entry
            }
        }
        return result
    }
}
