/// The networks from which clients may connect, by listener and by account.
///
/// An address is accepted if no deny list contains it, and if it is in every allow list that is not empty.
///
/// An account is a user with all sub-accounts, whose names begin with its name and a dot: the lists of `acme` also apply
/// to the user `acme.reports`, which can have its own lists in addition.
package struct AddressRules: Hashable, Sendable {
    package struct Lists: Hashable, Sendable {
        package var allowed: [AddressNetwork]
        package var denied: [AddressNetwork]

        package init(allowed: [AddressNetwork] = [], denied: [AddressNetwork] = []) {
            self.allowed = allowed
            self.denied = denied
        }

        func refusal(of address: HostAddress) -> Refusal.Reason? {
            if let network = self.denied.first(where: { $0.contains(address) }) { return .denied(network) }
            if self.allowed.isEmpty || self.allowed.contains(where: { $0.contains(address) }) { return nil }
            return .notAllowed
        }
    }

    /// Why an address is rejected.
    package struct Refusal: Hashable, Sendable {
        package enum Reason: Hashable, Sendable {
            /// It belongs to this network of the deny list.
            case denied(AddressNetwork)
            /// The allow list does not contain it.
            case notAllowed
        }

        /// The account whose list decides; nil for that of the listener.
        package var account: String?
        package var reason: Reason
    }

    /// The lists by listener name.
    package var listeners: [String: Lists]
    /// The lists by account name.
    package var accounts: [String: Lists]

    package init(listeners: [String: Lists] = [:], accounts: [String: Lists] = [:]) {
        self.listeners = listeners
        self.accounts = accounts
    }

    /// Why a listener rejects `address`; nil if it does not.
    package func refusal(of address: HostAddress, on listener: String) -> Refusal? {
        self.listeners[listener]?.refusal(of: address).map { Refusal(account: nil, reason: $0) }
    }

    /// Why the account of `user` rejects `address`; nil if it does not. The lists of the whole account come first.
    package func refusal(of address: HostAddress, user: String) -> Refusal? {
        guard !self.accounts.isEmpty else { return nil }
        // Not by characters, because a combining mark after the dot would hide it.
        for end in user.utf8.indices where user.utf8[end] == UInt8(ascii: ".") {
            if let refusal = self.refusal(of: address, account: String(user[..<end])) { return refusal }
        }
        return self.refusal(of: address, account: user)
    }

    private func refusal(of address: HostAddress, account: String) -> Refusal? {
        self.accounts[account]?.refusal(of: address).map { Refusal(account: account, reason: $0) }
    }
}
