extension Property {
    /// A warning if the value differs from what an editor shows.
    var encodingWarning: String? {
        guard let unicode = self.unicodeValue, ConfigTable.broker[self.key]?.isSensitive == false else { return nil }
        return "\(self.origin): \(self.key) is read as ISO-8859-1, as in Kafka; write \(FileText.escaped(unicode)) "
            + "to get \(unicode)"
    }
}
