import Core
import Wire

extension StoredSchema {
    /// Sets the GUID and the fingerprint from the other fields.
    ///
    /// - Parameter printed: the text as Apus prints it; nil if that is the stored one, or if it cannot be parsed.
    package mutating func identify(printed: String? = nil) {
        var writer = ByteWriter()
        for text in [self.format.rawValue, printed ?? self.text, self.metadata ?? "", self.ruleSet ?? ""] {
            writer.writeLongString(text)
        }
        for reference in self.references {
            writer.writeLongString(reference.name)
            writer.writeLongString(reference.subject)
            writer.writeInt32(reference.version)
        }
        guard let strong = Digest.sha256([writer.finish()]) else { preconditionFailure("OpenSSL has no SHA-256") }
        self.fingerprint = KafkaUUID(strong)
        self.guid = Digest.md5([ByteSlice(self.contentForGUID)]).map(KafkaUUID.init) ?? self.fingerprint
    }

    /// What Confluent hashes. Rules are hashed as JSON, so their GUIDs differ from Confluent's.
    private var contentForGUID: [UInt8] {
        var bytes = Array(self.text.utf8)
        for reference in self.references {
            bytes += reference.name.utf8
            bytes += reference.subject.utf8
            withUnsafeBytes(of: reference.version.bigEndian) { bytes += $0 }
        }
        if let metadata = self.metadata.flatMap(ExactJSON.init(stored:)) {
            bytes.append(1)
            for name in ["tags", "properties", "sensitive"] { metadata[name]?.appendTexts(to: &bytes) }
        }
        if let ruleSet = self.ruleSet { bytes += [1] + ruleSet.utf8 }
        return bytes
    }
}

extension ExactJSON {
    /// Metadata or rules, which were JSON when they were stored.
    init?(stored text: String) {
        do { try self.init(Array(text.utf8), else: .invalidData) } catch { return nil }
    }

    fileprivate func appendTexts(to bytes: inout [UInt8]) {
        if let text = self.string { bytes += text.utf8 }
        for text in (self.elements ?? []).compactMap(\.string).map(ExactText.init).sorted() { bytes += text.text.utf8 }
        for member in self.members ?? [] {
            bytes += member.name.text.utf8
            member.value.appendTexts(to: &bytes)
        }
    }
}

extension KafkaUUID {
    fileprivate init(_ digest: Digest) {
        self.init(
            high: digest.bytes[..<8].reduce(0) { $0 << 8 | UInt64($1) },
            low: digest.bytes[8..<16].reduce(0) { $0 << 8 | UInt64($1) })
    }
}
