package import Core

extension Registry {
    /// The schema that a record of a subject names, in any context. See `key(ofID:near:preferring:)`.
    package func key(of name: SchemaFrame.Name, near hint: Subject) -> SchemaKey? {
        switch name {
        case .id(let id): self.key(ofID: id, near: hint)
        case .guid: self.key(of: name, in: hint.context)
        }
    }

    /// Whether a copy of the registry can trust the schema that it has found for a record of a subject. An old copy may have
    /// an id in the default context, and still lack the version that gives the id its meaning in another context.
    package func isCertain(_ key: SchemaKey, for name: SchemaFrame.Name, near hint: Subject) -> Bool {
        guard case .id = name, hint.context == Subject.defaultContext, !hint.isWholeContext else { return true }
        return self.isOfTopic(key, near: hint)
    }

    /// The newest version whose metadata has all the properties.
    ///
    /// - Throws: a `SchemaError` if the subject has too much metadata to search.
    package func version(withProperties wanted: [ExactText: ExactText], of subject: Subject, orDeleted: Bool) throws
        -> SubjectVersion?
    {
        var budget = Budget.steps
        return try self.versions(of: subject).last { version in
            guard orDeleted || !version.isDeleted,
                let metadata = self[SchemaKey(version.id, in: subject.context)]?.metadata
            else { return false }
            try budget.spend(metadata.utf8.count / 16)
            return try Self.count(wanted, inMetadata: metadata) == wanted.count
        }
    }

    /// Metadata can have megabytes, so no tree is built.
    private static func count(_ wanted: [ExactText: ExactText], inMetadata text: String) throws(SyntaxError) -> Int {
        var count = 0
        var reader = JSONReader<SyntaxError>(Array(text.utf8), dialect: .deep)
        try reader.members { name, reader throws(SyntaxError) in
            guard name == "properties", try reader.peek() == .object else { return try reader.skip() }
            try reader.members { key, reader throws(SyntaxError) in
                guard let value = wanted[ExactText(key)], try reader.peek() == .string else { return try reader.skip() }
                if try reader.stringBytes().elementsEqual(value.text.utf8) { count += 1 }
            }
        }
        return count
    }
}
