import API
import Administration
import Client
import Configuration
import Core
import Metadata

/// Accounts and address lists. An account is a user name; a dot in it makes a sub-account.
enum AccountRoutes {
    static let all = [Self.list, Self.listAddresses, Self.setAddresses]

    private struct Account: Sendable {
        var parent: String?
        var hasPassword = false
        var tokens = 0
        var acls = 0
        var roles: [String] = []
        var lists = AddressRules.Lists()
    }

    private static let lists = Output<AddressRules.Lists>.object("Addresses") { o in
        o.field("allow", .string.list, "Empty allows all addresses.") { $0.allowed.map(\.description) }
        o.field("deny", .string.list) { $0.denied.map(\.description) }
    }

    private static let account = Output<(key: ExactText, value: Account)>.object("Account") { o in
        o.field("name", .string) { $0.key.text }
        o.field("parent", .string.orNull, "The nearest account above it.") { $0.value.parent }
        o.field("has_password", .bool) { $0.value.hasPassword }
        o.field("tokens", .int, "Its tokens that the caller may describe.") { $0.value.tokens }
        o.field("acls", .int) { $0.value.acls }
        o.field("roles", .string.list, "The roles that have it as a member.") { $0.value.roles }
        o.include(Self.lists) { $0.value.lists }
    }

    private static let addressList = Output<(scope: AddressLists.Scope, lists: AddressRules.Lists)>.object(
        "AddressList"
    ) { o in
        o.field("account", .string.orNull) { $0.scope.account }
        o.field("listener", .string.orNull) { $0.scope.listener }
        o.include(Self.lists) { $0.lists }
    }

    private static let list = V1.route(
        .get, "/accounts", id: "listAccounts", tag: "Access",
        "List all users that have a password, token, ACL, role or address list."
    ) { r in
        let (search, paging) = (r.search(), r.paging())
        return r.returns(Self.account.page("AccountPage")) { call in
            let accounts = try await Self.accounts(call)
            let found = accounts.filter { call[search].matches($0.key.text) }.sorted { $0.key < $1.key }
            return paging.page(of: found, call).map { name, account in
                var account = account
                // A name has few dots in practice, and this bounds the work for one that has thousands.
                let bytes = Array(name.text.utf8)
                account.parent = bytes.indices.filter { bytes[$0] == UInt8(ascii: ".") }.prefix(16).reversed()
                    .map { String(decoding: bytes[..<$0], as: UTF8.self) }.first { accounts[ExactText($0)] != nil }
                return (name, account)
            }
        }
    }

    private static func accounts(_ call: Call) async throws -> [ExactText: Account] {
        var accounts: [ExactText: Account] = [:]
        func name(_ text: String) -> ExactText? {
            Principal(text).flatMap { $0.type == Principal.userType && $0.name != "*" ? ExactText($0.name) : nil }
        }
        for user in try await call.admin.scramUsers() {
            accounts[ExactText(user.name), default: Account()].hasPassword = true
        }
        for (name, lists) in try await AddressLists(call).accounts {
            accounts[ExactText(name), default: Account()].lists = lists
        }
        let entries = call.node.authorizer == nil ? [] : try await call.admin.accessControlEntries()
        for name in entries.compactMap({ name($0.principal) }) { accounts[name, default: Account()].acls += 1 }
        for one in try await call.admin.roleMembers() where one.member.type == Principal.userType {
            accounts[ExactText(one.member.name), default: Account()].roles.append(one.role)
        }
        do {
            for name in try await call.admin.tokens().compactMap({ name($0.owner) }) {
                accounts[name, default: Account()].tokens += 1
            }
        } catch {
            // Tokens may be disabled, or not allowed for this kind of login.
            guard error.apiError.status < 500 else { throw error }
        }
        return accounts
    }

    private static let listAddresses = V1.route(
        .get, "/address-lists", id: "listAddressLists", tag: "Access",
        "List the addresses from which clients may connect."
    ) { r in
        r.discussion = "Lists in a broker's file, or set for only one broker, are among that broker's configs."
        return r.returns(Self.addressList.data("AddressListList")) { call in try await AddressLists(call).entries }
    }

    private static let setAddresses = V1.route(
        .put, "/address-lists", id: "setAddressList", tag: "Access",
        "Replace the address lists of an account, a listener or all."
    ) { r in
        let account = r.query("account", optional: .text(1...1024))
        let listener = r.query("listener", optional: .text(1...255))
        let networks = Input<String>.text(1...64).map { text throws(APIError) in
            guard AddressNetwork(text) != nil else {
                throw .invalid("must be an address or a network such as 10.0.0.0/8")
            }
            return text
        }.list(0...500)
        let (allowed, denied) = (r.field("allow", networks, default: []), r.field("deny", networks, default: []))
        r.discussion = "An empty list is removed. Open connections from addresses that are now refused are closed."
        return r.returnsNothing { call in
            guard call[account] == nil || call[listener] == nil else {
                throw APIError.invalid("cannot be combined with account", field: "listener")
            }
            let scope: AddressLists.Scope =
                call[account].map { .account($0) } ?? call[listener].map { .listener($0) } ?? .all
            if let name = call[listener], !call.hasListener(name) {
                throw APIError.notFound("no broker has this listener", field: "listener")
            }
            let changes = [(true, call[allowed]), (false, call[denied])].map { allows, networks in
                let value = networks.isEmpty ? nil : networks.joined(separator: ",")
                return SettingChange(value == nil ? .delete : .set, scope.key(allowing: allows), value)
            }
            try await call.alter(.allBrokers, changes)
        }
    }
}
