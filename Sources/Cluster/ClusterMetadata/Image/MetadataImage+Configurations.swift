import ApusCore
import KafkaStoredMessages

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
