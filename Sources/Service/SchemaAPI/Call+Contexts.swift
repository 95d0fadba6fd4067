import ApusCore
import Authorization
import ClusterMetadata
package import ManagementAPI
package import SchemaRegistry
import Serving

extension Call {
    /// Whether a name without a context may stand for `subject`. The caller must be allowed to describe the subject.
    ///
    /// A tenant can name a subject of its own context after any topic, and no ACL hides that subject from a caller who sees
    /// all topics. For such a caller, the subject must come from an operator, from the caller's account, or from a writer of
    /// the topic.
    package func mayMean(_ subject: Subject, in registry: Registry) -> Bool {
        guard self.allows(.describe, on: subject) else { return false }
        guard subject.context != Subject.defaultContext, let creator = registry.creator(of: subject),
            creator != self.caller.account, self.allows(.describe, on: .topic, AccessControlEntry.wildcard)
        else { return true }
        return self.isWriter(creator, of: subject.in(Subject.defaultContext).resource)
    }

    private func isWriter(_ account: Account, of topic: String) -> Bool {
        guard let authorizer = self.node.authorizer else { return true }
        let list = self.node.image.accessControl
        let principal = Principal(type: Principal.userType, name: account.name.text)
        if list.accounts(granted: .write, on: .topic, topic).contains(Account(of: principal.description)) {
            return true
        }
        // The topic may be open to all users.
        let user = Authorizer.Subject(principal: principal, host: self.caller.address)
        return authorizer.operations(allowedTo: user, on: .topic, topic, in: list).allows(.write)
    }
}
