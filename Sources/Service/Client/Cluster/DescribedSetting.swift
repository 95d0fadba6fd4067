package import Messages

/// A config with its value and source.
package struct DescribedSetting: Hashable, Sendable {
    package var name: String
    /// Nil for a password.
    package var value: String?
    /// Whether the value is set for this entity and not inherited.
    package var isOwn: Bool
    package var source: Source
    /// Whether the broker hides the value.
    package var isSensitive: Bool
    /// Whether only a restart can change the value.
    package var isReadOnly: Bool
    /// The values that this one hides, after itself. Only in detailed descriptions, like `documentation`.
    package var synonyms: [Synonym] = []
    package var documentation: String?

    package struct Synonym: Hashable, Sendable {
        package var name: String
        package var value: String?
        package var source: Source
    }

    /// Where a value is set. The raw value is the same as in DescribeConfigs.
    package enum Source: Int8, Sendable, CaseIterable {
        case unknown = 0
        case topic = 1
        case broker = 2
        case allBrokers = 3
        /// The broker's `server.properties`.
        case file = 4
        case builtIn = 5
        case logger = 6
        case clientMetrics = 7
        case group = 8
    }
}

extension DescribeConfigsResponse.DescribeConfigsResult {
    /// The configs, sorted by name.
    ///
    /// - Parameters:
    ///   - ownSource: the source of values that are set for the described entity.
    ///   - inherited: which of the other configs to keep; nil for all.
    package func settings(ownSource: DescribedSetting.Source, inherited: Set<String>?, isDetailed: Bool)
        -> [DescribedSetting]
    {
        self.configs.compactMap { config -> DescribedSetting? in
            let isOwn = config.configSource == ownSource.rawValue || config.configSource < 0 && !config.isDefault
            guard isOwn || inherited?.contains(config.name) ?? true else { return nil }
            return DescribedSetting(
                name: config.name, value: config.value, isOwn: isOwn,
                source: .init(rawValue: config.configSource) ?? .unknown, isSensitive: config.isSensitive,
                isReadOnly: config.readOnly,
                synonyms: config.synonyms.map {
                    .init(name: $0.name, value: $0.value, source: .init(rawValue: $0.source) ?? .unknown)
                }, documentation: isDetailed ? config.documentation : nil)
        }.sorted { $0.name < $1.name }
    }
}
