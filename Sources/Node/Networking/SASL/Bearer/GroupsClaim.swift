package import Core

/// The claim of a token that lists the user's groups: a name, or a path such as `realm_access.roles`.
package struct GroupsClaim: Hashable, Sendable {
    private let path: String

    /// Each connection keeps its groups, and each forwarded request carries them.
    package static let countMax = 500
    /// Of all names together. A token with more is refused.
    private static let bytesMax = 64 * 1024

    package init(_ path: String) {
        self.path = path
    }

    /// The distinct groups, sorted; nil if the claim is absent.
    ///
    /// - Throws: if not all groups can be read. An ACL may deny something to one of the missing ones.
    package func groups(in claims: JSONValue) throws(LoginFailure) -> [String]? {
        guard let value = self.value(in: claims), value != JSONValue.null else {
            // Entra sends one of these instead of a long list.
            if claims["_claim_names"]?[self.path] != nil || (self.path == "groups" && claims["hasgroups"] != nil) {
                throw self.failure(
                    "was left out by the provider, because the user has too many groups; send only the groups of this "
                        + "application, or use its roles")
            }
            return nil
        }
        guard let names = self.names(in: value) else {
            throw self.failure("is neither a string nor a list of strings; configure the claim with the group names")
        }
        let distinct: Set<ExactText> = Set(names.filter { !$0.isEmpty }.map { ExactText($0) })
        let size: Int = distinct.reduce(0) { $0 + $1.text.utf8.count }
        guard distinct.count <= Self.countMax, size <= Self.bytesMax,
            distinct.allSatisfy({ $0.text.utf8.count <= Int(Int16.max) })
        else {
            throw self.failure(
                "has more than \(Self.countMax) groups, or their names are too long; have the provider send fewer")
        }
        return distinct.sorted().map(\.text)
    }

    /// Zitadel's roles are the keys of an object. Any other object means that the path is incomplete.
    private func names(in value: JSONValue) -> [String]? {
        guard self.path.hasPrefix("urn:zitadel:"), self.path.hasSuffix(":roles"), case .object(let members) = value
        else { return value.strings }
        return members.map { $0.name }
    }

    /// The whole path is tried as a name first, because some claims are named by a URL.
    private func value(in claims: JSONValue) -> JSONValue? {
        if let whole = claims[self.path] { return whole }
        var value = claims
        for name in self.path.split(separator: ".", omittingEmptySubsequences: false) {
            guard let member = value[String(name)] else { return nil }
            value = member
        }
        return value
    }

    private func failure(_ problem: String) -> LoginFailure {
        let text = "the claim '\(self.path)' \(problem)"
        return LoginFailure(text, answer: text)
    }
}
