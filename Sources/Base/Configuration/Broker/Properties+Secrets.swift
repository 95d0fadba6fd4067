extension Properties {
    /// Refuses a key or value that contains the assignment of a secret, as after the loss of a line break.
    ///
    /// Hosts, paths and ids appear in errors, logs and requests. This check keeps secrets out of all such values.
    ///
    /// - Throws: `invalidValue`, with the origin of the property and none of its text.
    package func requireSeparateSecrets() throws(ConfigurationError) {
        if let misspelt = self.effective.first(where: { Property.assignsSecret($0.key) }) {
            throw ConfigurationError(.invalidValue, "\(misspelt.origin): a secret config must have the form NAME=VALUE")
        }
        guard let joined = self.effective.first(where: \.enclosesSecret) else { return }
        let place = joined.origin == .commandLine ? "in its own argument" : "on its own line"
        throw ConfigurationError(
            .invalidValue,
            "\(joined.origin): the value contains another config, which is secret; put each config \(place)")
    }
}

extension Property {
    /// The names of secret configs. Only clients have the first three.
    private static let secretNames: [String] =
        ["sasl.password", "ssl.key.pem", "basic.auth.user.info"]
        + ConfigTable.broker.keys.filter(\.isSensitive).map(\.name)

    /// The configs that only clients have, and whose values reach errors or requests.
    private static let shownClientKeys: Set<String> = ["bootstrap.servers", "client.id", "client.rack", "group.id"]

    /// Whether the key may be a piece of a secret that a line break has separated from its config.
    var mayBePieceOfSecret: Bool {
        guard case .file = self.origin else { return false }
        let isNamedLikeConfig = self.key.drop(while: \.isLowercase).hasPrefix(".")
        return !isNamedLikeConfig || self.value.isEmpty
    }

    /// The values of secret configs and of other programs' configs appear nowhere, so they may contain anything.
    private var mayBeShown: Bool {
        if Self.shownClientKeys.contains(self.key) || ConfigTable.topic[self.key] != nil { return true }
        if let key = ConfigTable.dynamicBroker[self.key] { return !key.isSensitive }
        return BrokerConfigurationCheck.isKnown(self.key) && !Self.endsWithSecretName(self.key[...])
    }

    fileprivate var enclosesSecret: Bool {
        guard self.mayBeShown else { return false }
        // The secrets of other programs count only before '=', because hosts and users can have such names too.
        let compact: String = self.value.filter { !$0.isWhitespace }
        if compact.contains(".password=") || compact.contains(".client.secret=") { return true }
        return Self.assignsSecret(self.value)
    }

    fileprivate static func assignsSecret(_ text: String) -> Bool {
        let words = text.split { $0 == "=" || $0 == ":" || $0.isWhitespace }
        // The last word has no value.
        return words.dropLast().contains(where: Self.endsWithSecretName)
    }

    private static func endsWithSecretName(_ word: Substring) -> Bool {
        if Self.secretNames.contains(where: { word.hasSuffix($0) }) { return true }
        // The configs of alert receivers and of Connect clusters have a variable part.
        return ["apus.alert.", "apus.connect."].contains { (prefix: String) -> Bool in
            guard let start = word.firstRange(of: prefix)?.lowerBound else { return false }
            return ConfigTable.dynamicBroker[String(word[start...])]?.isSensitive == true
        }
    }
}
