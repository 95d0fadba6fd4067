extension NodeCallKind {
    /// A witness asks whether a broker lives. The answer is empty, or has a report to pass on to the controller.
    package static let beat = NodeCallKind(65, "beats")
    /// A broker sends its `LivenessReport` to the active controller.
    package static let livenessReport = NodeCallKind(66, "liveness")
    /// A broker whose disk hangs sends its id to a witness. The answer is that of `BrokerWatch.replacement`.
    package static let replacement = NodeCallKind(67, "replacement")
}
