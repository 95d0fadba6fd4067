import Core

/// How far a registry has come.
package struct RegistryPosition: Equatable, Sendable {
    let endOffset: Offset
    /// It changes when records may have been lost, and offsets may therefore mean other records than before.
    let floor: Int32

    package init(_ registry: Registry) {
        self.endOffset = registry.endOffset
        self.floor = registry.floorID
    }

    /// Whether `registry` has every change up to this position.
    package func isReached(by registry: Registry) -> Bool {
        registry.endOffset >= self.endOffset && registry.floorID == self.floor
    }
}
