extension NodeCallKind {
    /// The leader of the schema registry sends a `RegistryMark` to the controller. The reply tells whether it was new.
    package static let registryMark = NodeCallKind(89, "registry-marks")
}
