import Core
import Messages
import Metadata

/// Checks every request before its handler runs: whether the caller is allowed to send it at all. Other checks that
/// apply to all APIs also belong here.
package struct RequestGate: Sendable {
    private let needs: WholeRequestNeeds

    /// The gate for the listeners of brokers.
    package static let ofBrokers = RequestGate(needs: AccessTable.ofBrokers)
    /// The gate for the listeners of controllers and for requests that brokers forward to them.
    package static let ofControllers = RequestGate(needs: AccessTable.ofControllers)

    /// Checks a request, and responds with an error if it is rejected.
    ///
    /// - Returns: false if an error response was sent.
    /// - Throws: if a rejected request cannot be decoded. Its connection is then closed.
    package func admit(_ request: Request) throws -> Bool {
        guard let row = self.needs[request.apiKey], request.caller.identity.access.isEnabled else { return true }
        guard request.caller.identity.access.canDecide(about: request.caller.identity) else {
            try row.refuse(request, .unknownServerError)
            return false
        }
        let last = row.operations.count - 1
        for (index, operation) in row.operations.enumerated()
        where request.allows(
            operation, on: .cluster, ResourceType.clusterName, audit: index == last ? .request : .probe)
        {
            return true
        }
        try row.refuse(request, .clusterAuthorizationFailed)
        return false
    }
}
