import COpenSSL
package import Core

/// The properties of a certificate.
package struct CertificateFacts: Hashable, Sendable {
    /// The subject in the format of RFC 2253.
    package var subject: String
    /// The subject alternative names, such as `DNS:localhost`.
    package var alternativeNames: Set<String>
    /// When the certificate expires, or another one of its key store if that is earlier.
    package var expiry: Timestamp

    /// The properties of the certificate that a context uses; nil if it has none.
    init?(_ context: TLSContext) {
        // The context owns the certificate, and another thread may release the context.
        let facts = withExtendedLifetime(context) { SSL_CTX_get0_certificate(context.raw).map(Self.init(certificate:)) }
        guard let facts else { return nil }
        self = facts
        self.expiry = min(facts.expiry, Timestamp(context.firstExpirySeconds * 1000))
    }

    private init(certificate: OpaquePointer) {
        func text(_ write: (OpaquePointer, UnsafeMutablePointer<CChar>, Int32) -> Int32) -> String {
            withUnsafeTemporaryAllocation(of: CChar.self, capacity: 64 * 1024) { room in
                guard let base = room.baseAddress else { return "" }
                let count = max(0, write(certificate, base, Int32(room.count)))
                return String(decoding: UnsafeRawBufferPointer(start: base, count: Int(count)), as: UTF8.self)
            }
        }
        self.subject = text(apus_tls_subject)
        self.alternativeNames = Set(text(apus_tls_alternative_names).split(separator: "\n").map(String.init))
        self.expiry = Timestamp(apus_tls_expiry(certificate) * 1000)
    }

    /// Whether clients that trust the names of this certificate can verify `other`.
    package func isReplaceable(by other: CertificateFacts, subjectMayChange: Bool, namesMayGo: Bool) -> Bool {
        (subjectMayChange || other.subject == self.subject)
            && (namesMayGo || other.alternativeNames.isSuperset(of: self.alternativeNames))
    }
}

extension LoadedTLS {
    /// Whether it has a certificate whose validity has begun, and none that has expired.
    package func isValid(at now: Timestamp) -> Bool {
        defer { withExtendedLifetime(self.context) {} }
        guard let certificate = SSL_CTX_get0_certificate(self.context.raw) else { return false }
        let seconds = now.rawValue / 1000
        return seconds < self.context.firstExpirySeconds
            && ASN1_TIME_cmp_time_t(X509_get0_notBefore(certificate), Int(seconds)) <= 0
    }
}
