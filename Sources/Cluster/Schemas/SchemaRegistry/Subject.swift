package import Core

/// The name under which versions of a schema are registered. With an empty name, it stands for its whole context.
package struct Subject: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// A namespace with its own ids, config and mode. Its name begins with a dot.
    package let context: ExactText
    package let name: ExactText

    package static let defaultContext = ExactText(".")
    /// Of a name, which the record of each version repeats.
    package static let bytesMax = 1024

    package init(context: ExactText = Self.defaultContext, name: String) {
        self.context = context
        self.name = ExactText(name)
    }

    /// Reads `name` or `:.context:name`.
    ///
    /// - Parameter context: that of a name without one.
    package init(_ text: String, in context: ExactText = Self.defaultContext) {
        guard text.utf8.starts(with: ":.".utf8) else {
            self.init(context: context, name: text)
            return
        }
        let own = text.utf8.dropFirst().prefix { $0 != UInt8(ascii: ":") }
        self.init(
            context: ExactText(String(decoding: own, as: UTF8.self)),
            name: String(decoding: text.utf8.dropFirst(own.count + 2), as: UTF8.self))
    }

    /// The scope of the settings that apply if the subject has none.
    package var wholeContext: Subject { Subject(context: self.context, name: "") }

    package var isWholeContext: Bool { self.name.text.isEmpty }

    /// The subject of the same name in a context.
    package func `in`(_ context: ExactText) -> Subject { Subject(context: context, name: self.name.text) }

    package var description: String {
        self.context == Self.defaultContext ? self.name.text : ":\(self.context.text):\(self.name.text)"
    }

    /// The topic whose ACLs apply.
    package var resource: String {
        let text = self.description.utf8
        let suffix = ["-key", "-value"].first {
            text.count > $0.utf8.count && text.reversed().starts(with: $0.utf8.reversed())
        }
        return String(decoding: text.dropLast(suffix?.utf8.count ?? 0), as: UTF8.self)
    }

    /// The topic of `TOPIC-key` or `TOPIC-value`; nil for any other name.
    package var topic: ExactText? {
        let topic = ExactText(self.in(Self.defaultContext).resource)
        return topic == self.name ? nil : topic
    }

    /// The topic of `TOPIC-record.Name`; nil for any other name. A record's name has no hyphen.
    package var recordTopic: ExactText? {
        let name = self.name.text.utf8
        guard self.topic == nil, let hyphen = name.lastIndex(of: UInt8(ascii: "-")) else { return nil }
        return ExactText(String(decoding: name[..<hyphen], as: UTF8.self))
    }

    /// False for RecordNameStrategy.
    package var namesTopic: Bool { self.topic != nil || self.recordTopic != nil }

    /// Throws unless versions or settings can be stored under it.
    package func checkName() throws(RegistryError) {
        let text = self.description
        guard text.utf8.count <= Self.bytesMax, !text.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) else {
            throw RegistryError(
                .invalidSubject, "A subject may have \(Self.bytesMax) bytes at most, and no control characters.")
        }
        // Records have the text, which must not mean another context.
        guard Subject(text) == self else {
            throw RegistryError(.invalidSubject, "A subject may name one context at most.")
        }
    }

    package static func < (lhs: Subject, rhs: Subject) -> Bool { (lhs.context, lhs.name) < (rhs.context, rhs.name) }
}

/// One version of a subject.
package struct VersionKey: Hashable, Comparable, Sendable {
    package let subject: Subject
    /// Positive.
    package let number: Int32

    package init(_ subject: Subject, _ number: Int32) {
        self.subject = subject
        self.number = number
    }

    package static func < (lhs: VersionKey, rhs: VersionKey) -> Bool {
        (lhs.subject, lhs.number) < (rhs.subject, rhs.number)
    }
}

/// The id of a schema, with the context in which it counts.
package struct SchemaKey: Hashable, Comparable, Sendable {
    package let context: ExactText
    /// Not negative.
    package let id: Int32

    package init(_ id: Int32, in context: ExactText = Subject.defaultContext) {
        self.context = context
        self.id = id
    }

    package static func < (lhs: SchemaKey, rhs: SchemaKey) -> Bool { (lhs.context, lhs.id) < (rhs.context, rhs.id) }
}
