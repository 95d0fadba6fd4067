extension Properties {
    /// Refuses a value that contains the assignment of a secret, as after the loss of a line break.
    ///
    /// Hosts, paths and ids appear in errors, logs and requests. This check keeps secrets out of all such values.
    ///
    /// - Throws: `invalidValue`, with the origin of the property and none of its text.
    package func requireSeparateSecrets() throws(ConfigurationError) {
        guard let joined = self.effective.first(where: \.enclosesSecret) else { return }
        throw ConfigurationError(
            .invalidValue,
            "\(joined.origin): the value contains another config, which is secret; put each config on its own line")
    }
}

extension Property {
    /// The ends of the names of secret configs. The first four cover the configs that only clients have.
    private static let secretSuffixes: [String] =
        [".password", ".client.secret", "ssl.key.pem", "basic.auth.user.info"]
        + ConfigTable.broker.keys.filter(\.isSensitive).map(\.name)

    /// Whether the key may be a piece of a secret that a line break has separated from its config.
    var mayBePieceOfSecret: Bool {
        guard case .file = self.origin else { return false }
        let isNamedLikeConfig = self.key.drop(while: \.isLowercase).hasPrefix(".")
        return !isNamedLikeConfig || self.value.isEmpty
    }

    fileprivate var enclosesSecret: Bool {
        guard !Self.endsWithSecretName(self.key[...]) else { return false }
        let words = self.value.split { $0 == "=" || $0 == ":" || $0.isWhitespace }
        // The last word has no value. Java's options are in variables of images, and no config reads them.
        return words.dropLast().contains { !$0.hasPrefix("-D") && Self.endsWithSecretName($0) }
    }

    private static func endsWithSecretName(_ word: Substring) -> Bool {
        if Self.secretSuffixes.contains(where: { word.hasSuffix($0) }) { return true }
        // The configs of alert receivers have a variable part.
        guard let start = word.firstRange(of: "apus.alert.")?.lowerBound else { return false }
        return ConfigTable.broker[String(word[start...])]?.isSensitive == true
    }
}
