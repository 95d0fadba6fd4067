package import API
import Core
import Metadata
package import Schemas
import Serving

extension Call {
    /// Whether a name without a context may stand for `subject`. The caller must be allowed to describe the subject.
    ///
    /// A tenant can name a subject of its own context after any topic, and no ACL hides that subject from a caller who sees
    /// all topics. For such a caller, the subject must come from an operator, from the caller's account, or from a writer of
    /// the topic.
    ///
    /// - Parameter topic: the topic that is read, if `subject` may be named after a record.
    package func mayMean(_ subject: Subject, topic: String? = nil, in registry: Registry) -> Bool {
        guard self.allows(.describe, on: subject) else { return false }
        guard subject.context != Subject.defaultContext, let creator = registry.creator(of: subject),
            creator != self.caller.account, self.allows(.describe, on: .topic, AccessControlEntry.wildcard)
        else { return true }
        let topic = topic ?? subject.in(Subject.defaultContext).resource
        return self.node.authorizer?.isWriter(creator, of: topic, in: self.node.image.accessControl) ?? true
    }

    /// Refuses a new subject in a context unless it counts for its topic without the caller's groups, which may get Write
    /// at any time. A creator's groups are not stored, so `mayMean` would skip the subject, and readers would get the default
    /// context's schemas for its ids.
    func requireKnownWriter(toCreate subject: Subject) throws(APIError) {
        guard subject.context != Subject.defaultContext, !self.caller.groups.isEmpty, !self.isOperator,
            let authorizer = self.node.authorizer
        else { return }
        var remedy = "name the subject after its topic, use a login without groups"
        if let topic = subject.topic ?? subject.recordTopic {
            if authorizer.isWriter(self.caller.account, of: topic.text, in: self.node.image.accessControl) { return }
            remedy = "grant Write on '\(topic.text.excerpt)' to the user, add the user to a role with it"
        }
        throw APIError.denied(
            "a subject in a context would not count for a topic that \(self.caller.principal) writes only through a "
                + "group; \(remedy), or have an operator register the first version")
    }

    /// The reason for a refusal if a record's id may just as well mean another schema than `key`.
    package func ambiguity(of name: SchemaFrame.Name, readAs key: SchemaKey, near hint: Subject, in registry: Registry)
        -> String?
    {
        guard case .id = name else { return nil }
        let list = self.node.image.accessControl
        let isOwn: Bool = registry.has(id: key.id, under: hint)
        let other = registry.alternative(to: key, near: hint, mixesStrategies: true) { (subject: Subject) -> Bool in
            guard self.allows(.describe, on: subject) else { return false }
            guard let creator = registry.creator(of: subject), let authorizer = self.node.authorizer else {
                return true
            }
            let seesTopic: Bool = authorizer.grants(.describe, to: creator, on: hint.resource, in: list)
            if isOwn {
                return authorizer.isWriter(creator, of: hint.resource, in: list) || (subject.namesTopic && seesTopic)
            }
            if self.mayMean(subject, topic: hint.resource, in: registry) { return true }
            // Records outlast the Write of their producer. So a subject counts if its name or its creator ties it to the topic.
            return subject.namesTopic || seesTopic || list.hasGroupWriter(hint.resource, and: subject.resource)
        }
        guard let other else { return nil }
        return
            "\(name) means different schemas in the contexts '\(key.context.text.excerpt)' and "
            + "'\(other.context.text.excerpt)'; permanently delete the subject that the topic's producers never used, or send GUIDs"
    }
}
