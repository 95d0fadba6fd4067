import API
import Core
import Metadata
import Schemas
import Serving

extension RegistryAccess {
    /// How many uses of a schema are tried for a link. A popular schema has very many.
    private static var usesMax: Int { 100 }

    /// A schema that was just registered must not count as missing, or be taken for the default context's schema with its id.
    /// Returns false if that cannot be ruled out.
    func catchUp(with records: [FoundRecord], of topic: String, _ call: Call) async -> Bool {
        let copy = self.copy
        for isKey in [true, false] {
            let subject = Subject(topic: topic, isKey: isKey)
            let names: [SchemaFrame.Name] = records.compactMap { (isKey ? $0.key : $0.value)?.frame?.name }
            for name in Set(names) {
                guard let key = call.key(of: name, near: subject, in: copy),
                    copy.isCertain(key, for: name, near: subject)
                else { return await self.catchUp() }
            }
        }
        return true
    }

    /// Decodes with the schemas that the caller may read; nil if the registry is off.
    func decoder(for topic: String, lag: RegistryLag, _ call: Call) -> RecordDecoder? {
        guard self.isEnabled else { return nil }
        let claim = SchemaClaim(on: self.catalog, for: call.caller.account)
        return RecordDecoder(self.catalog, topic: topic, claim: claim) { name, subject throws(SchemaError) in
            let registry = self.copy
            guard let key = call.key(of: name, near: subject, in: registry) else {
                throw SchemaError(.invalidData, "the registry has no schema with \(name)")
            }
            guard call.mayRead(key, near: subject, in: registry) else {
                throw SchemaError(.invalidData, "you may describe no topic of the schema with \(name)")
            }
            guard registry.isCertain(key, for: name, near: subject) || lag.admitUncertainSchema() else {
                throw SchemaError(.invalidData, "the registry does not respond, so the context of \(name) is unknown")
            }
            if let cause = call.ambiguity(of: name, readAs: key, near: subject, in: registry) {
                throw SchemaError(.ambiguous, cause)
            }
            return RecordDecoder.Source(
                key, in: registry, version: Self.version(of: key, near: subject.in(key.context), in: registry, call))
        }
    }

    /// Checks paths against the schemas of a topic that the caller may read. It may parse them, so it takes time.
    func check(_ paths: [FieldPath], topic: String, isKey: Bool, _ call: Call) -> PathCheck {
        let registry = self.copy
        let candidates = registry.subjects {
            $0.name.text.hasPrefix(topic) && call.mayMean($0, topic: topic, in: registry)
        }
        var check = PathCheck(paths)
        for subject in PathCheck.subjects(of: topic, isKey: isKey, among: candidates.map(\.subject)) {
            for version in registry.versions(of: subject).reversed() where !check.isSettled {
                check.add(SchemaKey(version.id, in: subject.context), in: registry, self.catalog)
            }
        }
        return check
    }

    /// A version with the schema that the caller can open, preferably of `subject`.
    private static func version(of key: SchemaKey, near subject: Subject, in registry: Registry, _ call: Call)
        -> VersionKey?
    {
        let own = registry.versions(of: subject).filter { $0.id == key.id }.map { VersionKey(subject, $0.number) }
        let others = registry.uses(of: key).prefix(Self.usesMax).sorted()
        return (own + others).first { registry[$0]?.isDeleted == false && call.allows(.describe, on: $0.subject) }
    }
}
