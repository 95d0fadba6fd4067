import Core
import Messages
import Wire

extension MetadataImage {
    mutating func apply(_ record: ConfigRecord) {
        let resource = ConfigResource(kind: .init(rawValue: record.resourceType), name: record.resourceName)
        // All readers must see the value that was validated.
        let value = record.value?.trimmed
        // Change the entry in place, because a resource may have thousands of configs.
        let isEmpty = self.configurations.modify(resource) { configuration in
            configuration[record.name] = value
            return configuration.isEmpty
        }
        if isEmpty == true { self.configurations[resource] = nil }
        if isEmpty == nil, let value { self.configurations[resource] = [record.name: value] }
        self.decode(value, key: record.name, of: resource)
    }

    /// Updates the typed part that a config stores, if there is one. A nil text means that the config was deleted.
    private mutating func decode(_ text: String?, key: String, of resource: ConfigResource) {
        if resource.kind == .topic, key == MirrorTopic.key {
            self.decodedMirrorTopics[resource] = text.map(Decoded<MirrorTopic>.init(hexadecimal:))
        } else if resource.kind == .topic, key == BinEntry.key, let id = BinEntry.topicID(ofResource: resource.name) {
            self.setBinEntry(text.flatMap(BinEntry.init(hexadecimal:)), of: id)
        } else if resource == MirrorLink.resource {
            let prefix = MirrorLink.extendedPrefix
            let digits: String? = text.map { $0.hasPrefix(prefix) ? String($0.dropFirst(prefix.count)) : $0 }
            self.decodedMirrorLinks[key] = digits.map(Decoded<MirrorLink>.init(hexadecimal:))
        } else if resource == QuorumLineage.resource, key == QuorumLineage.key {
            self.quorumLineage = text.flatMap(QuorumLineage.init(hexadecimal:)) ?? QuorumLineage()
        } else if resource == QuorumLineage.resource, key.hasPrefix(QuorumTerm.keyPrefix) {
            // A snapshot has the terms in the order of their keys.
            let term = text.flatMap(QuorumTerm.init(hexadecimal:))
            if let term, term.number > self.term?.number ?? 0 { self.term = term }
        } else if resource == RoleMember.resource {
            self.decodeRoleMember(text, key: key)
        } else if resource == LossReportStore.resource {
            self.lossReports.set(key, to: text)
            if key == RegistryMark.key { self.registryMark = text.flatMap(RegistryMark.init(hexadecimal:)) }
        }
    }

    mutating func apply(_ record: FeatureLevelRecord) throws(MetadataError) {
        if record.name == MetadataVersion.featureName {
            let level = MetadataVersion(rawValue: record.featureLevel)
            guard level >= .oldest, level <= .newest else {
                throw MetadataError(
                    .unsupportedFeatureLevel,
                    "metadata.version \(record.featureLevel) is not one of "
                        + "\(MetadataVersion.oldest.rawValue) to \(MetadataVersion.newest.rawValue)")
            }
        }
        self.features[record.name] = record.featureLevel == 0 ? nil : record.featureLevel
    }
}
