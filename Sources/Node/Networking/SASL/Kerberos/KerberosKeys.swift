import CGSSAPI

/// Where a process has its Kerberos keys or tickets: the options of Java's `Krb5LoginModule`.
package struct KerberosKeys: Hashable, Sendable {
    /// For example `kafka/broker-1.example.com@EXAMPLE.COM`. Nil for any key of the keytab, or for the owner of the
    /// ticket cache.
    package var principal: String?
    /// Nil for the keytab that krb5.conf or KRB5_KTNAME specifies.
    package var keytab: String?
    /// Whether to use the keytab. Only clients can use a ticket cache instead.
    package var usesKeytab: Bool
    /// Nil for the ticket cache that krb5.conf or KRB5CCNAME specifies.
    package var ticketCache: String?

    /// - Parameter options: `useKeyTab`, `keyTab`, `principal`, `useTicketCache` and `ticketCache`. The others
    ///   have no equivalent here.
    package init(options: [String: String]) throws(LoginFailure) {
        func isTrue(_ name: String) -> Bool { options[name]?.lowercased() == "true" }
        self.principal = options["principal"].flatMap { $0 == "*" ? nil : $0 }
        self.usesKeytab = isTrue("useKeyTab")
        self.keytab = self.usesKeytab ? options["keyTab"] : nil
        self.ticketCache = self.usesKeytab ? nil : options["ticketCache"]
        guard self.usesKeytab || isTrue("useTicketCache") else {
            throw LoginFailure("Krb5LoginModule needs useKeyTab=true, or for clients useTicketCache=true")
        }
    }
}

/// Keys or tickets that the Kerberos library has opened.
final class KerberosCredential: @unchecked Sendable {
    // Unchecked: it does not change after `init`, and the library locks what it caches in it.
    let raw: gss_cred_id_t

    /// Blocks on the disk and, for a client whose tickets are missing or old, on the KDC.
    ///
    /// - Parameter cache: the ticket cache of a client or the replay cache of a service, which the library creates if
    ///   it does not exist.
    init(_ keys: KerberosKeys, isService: Bool, cache: String?) throws(LoginFailure) {
        var raw: gss_cred_id_t?
        var minor: OM_uint32 = 0
        let major = apus_gss_credential(isService ? 1 : 0, keys.principal, keys.keytab, cache, &raw, &minor)
        guard major == KerberosStatus.complete, let raw else {
            throw KerberosStatus.failure(isService ? "cannot use the keytab" : "no Kerberos ticket", major, minor)
        }
        self.raw = raw
    }

    deinit {
        var raw: gss_cred_id_t? = self.raw
        var minor: OM_uint32 = 0
        gss_release_cred(&minor, &raw)
    }
}

/// The results of the library's functions.
enum KerberosStatus {
    static let complete: OM_uint32 = 0
    /// The peer has to send another token.
    static let continueNeeded: OM_uint32 = 1

    private static let reasonBytesMax = 512

    static func failure(_ operation: String, _ major: OM_uint32, _ minor: OM_uint32) -> LoginFailure {
        let reason = withUnsafeTemporaryAllocation(of: CChar.self, capacity: self.reasonBytesMax) { text in
            guard let base = text.baseAddress else { return "" }
            apus_gss_reason(major, minor, base, text.count)
            return String(cString: base)
        }
        return LoginFailure("\(operation): \(reason)")
    }
}

/// The realm of this machine.
package enum KerberosRealm {
    private static let bytesMax = 1024

    /// The default realm of krb5.conf, or an empty string. Blocks on the disk.
    package static func current() -> String {
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: self.bytesMax) { text in
            guard let base = text.baseAddress, apus_krb5_default_realm(base, text.count) == 1 else { return "" }
            return String(cString: base)
        }
    }
}
