import Networking
import Wire

/// Reads a JKS or JCEKS store, and decrypts its keys with the password `secret`.
///
/// The input is the store. Its digest is optional, so that changed inputs reach the keys.
enum KeyStoreReader {
    /// Java's default of 200,000 iterations would slow the search down.
    private static let iterationsMax = 10

    static func read(_ input: ByteSlice) {
        for password in ["secret", ""] {
            do throws(JavaKeyStore.Failure) {
                let store = try JavaKeyStore(input.array, password: password)
                let certificates = store.certificates + store.keys.flatMap(\.chain)
                precondition(certificates.joined().count <= input.count, "the certificates are part of the input")
                for entry in store.keys {
                    let key = try JavaKeyStore.key(of: entry, password: "secret", iterationsMax: self.iterationsMax)
                    precondition(key.count <= input.count, "a key is not longer than its encryption")
                }
            } catch {
                precondition(
                    !password.isEmpty || error != .wrongPassword, "the digest is not checked without a password")
            }
        }
    }
}
