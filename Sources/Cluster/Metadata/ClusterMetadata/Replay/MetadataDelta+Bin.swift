package import Core

extension MetadataDelta {
    /// The topics whose entries in the bin were added, changed or removed, ascending.
    package var changedBinEntries: [TopicID] {
        self.changedConfigurations.compactMap { $0.kind == .topic ? BinEntry.topicID(ofResource: $0.name) : nil }
            .sorted()
    }
}
