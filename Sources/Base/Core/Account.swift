/// A user together with its sub-accounts: `acme.reports` belongs to `acme`. Limits count accounts, because a user may be able to
/// create any number of sub-accounts.
package struct Account: Hashable, Sendable {
    package let name: ExactText

    package init(of user: String) {
        self.name = ExactText(String(decoding: user.utf8.prefix { $0 != UInt8(ascii: ".") }, as: UTF8.self))
    }
}
