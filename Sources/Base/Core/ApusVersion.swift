/// The version of this program. No feature of a node depends on it; `ReleaseFeature` decides those.
///
/// The package and the image take it from `apus --version`. A test compares the chart and the changelog with it.
package enum ApusVersion {
    package static let current = "0.5.0"

    /// False in the program that `make demo` and `make test` build.
    package static var isOptimized: Bool {
        #if DEBUG
            false
        #else
            true
        #endif
    }

    /// What a program that is not optimized tells its user.
    package static let slowness =
        "this program is not optimized, and is several times slower; 'make release' builds the one for production and "
        + "benchmarks"
}
