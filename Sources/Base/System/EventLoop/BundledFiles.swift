import Glibc

/// What the tarball and the wheel have in place of the system's packages. Other installations have none of these files.
///
/// `packaging/bundle.sh` creates them. They are found relative to the program, so a bundle can be moved.
package enum BundledFiles {
    /// The absolute path of this program, without symbolic links; nil without `/proc`.
    package static let program: String? = {
        var path = [CChar](repeating: 0, count: Int(PATH_MAX))
        let size = readlink("/proc/self/exe", &path, Int(PATH_MAX))
        return size > 0 ? String(decoding: path[..<size].map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self) : nil
    }()

    /// The directory of the providers that fit the bundle's OpenSSL; nil outside of a bundle.
    package static var openSSLProviders: String? { self.path("/lib/apus/ossl-modules") }

    /// The bundle's public certificate authorities; nil if the system has its own list, and outside of a bundle.
    package static var authorities: String? { self.fallback(for: "/etc/ssl/certs/ca-certificates.crt") }

    /// The bundle's copy of a file that the system lacks; nil if the system has the file or there is no copy.
    ///
    /// The system's file comes first, because its administrator updates it. This may block on the disk.
    package static func fallback(for systemPath: String) -> String? {
        access(systemPath, F_OK) == 0 ? nil : self.path("/share/apus/fallback" + systemPath)
    }

    private static func path(_ suffix: String) -> String? {
        guard let folders = self.program?.split(separator: "/").dropLast(2) else { return nil }
        let path = folders.map { "/\($0)" }.joined() + suffix
        return access(path, F_OK) == 0 ? path : nil
    }
}
