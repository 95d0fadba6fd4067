extension NodeCallKind {
    /// A witness asks whether a broker lives.
    package static let beat = NodeCallKind(65, "beats")
    /// A broker sends its `LivenessReport` to the active controller.
    package static let livenessReport = NodeCallKind(66, "liveness")
}
