package import FoundationEssentials

/// The checkout that the tests were built from.
package enum Repository {
    package static let root = (0..<4).reduce(URL(filePath: #filePath)) { url, _ in url.deletingLastPathComponent() }
}
