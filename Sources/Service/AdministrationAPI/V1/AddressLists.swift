import API
import Administration
import Client
import Configuration
import Core
import Metadata

/// The address lists among the dynamic defaults of all brokers.
struct AddressLists: Sendable {
    /// What a pair of lists applies to.
    enum Scope: Hashable, Sendable {
        case all
        case listener(String)
        case account(String)
    }

    /// Sorted by their configs.
    private(set) var entries: [(scope: Scope, lists: AddressRules.Lists)] = []

    /// Needs DescribeConfigs on the cluster.
    init(_ call: Call) async throws {
        var indexes: [Scope: Int] = [:]
        for setting in try await call.admin.settingsOfAllBrokers() {
            guard let (scope, allows) = Scope.of(key: setting.name) else { continue }
            let index = indexes[scope] ?? self.entries.count
            if indexes.updateValue(index, forKey: scope) == nil { self.entries.append((scope, AddressRules.Lists())) }
            let networks = ConfigValue.entries(setting.value ?? "").compactMap { AddressNetwork($0) }
            if allows {
                self.entries[index].lists.allowed = networks
            } else {
                self.entries[index].lists.denied = networks
            }
        }
    }

    var accounts: [String: AddressRules.Lists] {
        Dictionary(
            self.entries.compactMap { entry in entry.scope.account.map { ($0, entry.lists) } }, uniquingKeysWith: { $1 }
        )
    }

    /// Why the general lists or those of its account refuse a user; nil if they do not.
    func refusal(of subject: Authorizer.Subject) -> String? {
        let general = self.entries.first { $0.scope == .all }?.lists ?? AddressRules.Lists()
        let rules = AddressRules(listeners: ["": general], accounts: self.accounts)
        guard
            let refusal = rules.refusal(of: subject.host, on: "")
                ?? rules.refusal(of: subject.host, user: subject.principal.name)
        else { return nil }
        let scope = refusal.account.map(Scope.account) ?? .all
        switch refusal.reason {
        case .denied(let network): return "\(scope.key(allowing: false)) contains \(network)"
        case .notAllowed: return "\(scope.key(allowing: true)) does not contain \(subject.host)"
        }
    }
}

extension AddressLists.Scope {
    private static let listenerPrefix = "listener.name."
    private static let accountPrefix = "apus.account."

    /// The config of one of the two lists.
    func key(allowing: Bool) -> String {
        let general = allowing ? AddressListConfiguration.allowKey : AddressListConfiguration.denyKey
        switch self {
        case .all: return general
        case .listener(let name): return "\(Self.listenerPrefix)\(name.lowercased()).\(general)"
        case .account(let name):
            return "\(Self.accountPrefix)\(name.percentEncoded).\(allowing ? "allow" : "deny").addresses"
        }
    }

    /// The inverse of `key(allowing:)`.
    static func of(key: String) -> (scope: Self, allows: Bool)? {
        guard AddressListConfiguration.isList(key) else { return nil }
        let words = key.split(separator: ".", omittingEmptySubsequences: false)
        let allows = words.dropLast().last == "allow"
        if key.hasPrefix(Self.listenerPrefix) {
            return (.listener(words.dropFirst(2).dropLast(4).joined(separator: ".").uppercased()), allows)
        }
        guard key.hasPrefix(Self.accountPrefix) else { return (.all, allows) }
        let name = words.dropFirst(2).dropLast(2).joined(separator: ".")
        return (.account(String(partlyPercentEncoded: name.utf8)), allows)
    }

    var account: String? { if case .account(let name) = self { name } else { nil } }

    var listener: String? { if case .listener(let name) = self { name } else { nil } }
}
