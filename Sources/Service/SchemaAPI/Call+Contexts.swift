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
        let topic = subject.in(Subject.defaultContext).resource
        return self.node.authorizer?.isWriter(creator, of: topic, in: self.node.image.accessControl) ?? true
    }
}
