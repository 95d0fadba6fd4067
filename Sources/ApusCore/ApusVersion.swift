/// The version of this program. It is only shown: no node compares it, and no stored data depends on it.
///
/// The package and the image take it from `apus --version`. A test compares the chart and the changelog with it.
package enum ApusVersion {
    package static let current = "0.3.0"
}
