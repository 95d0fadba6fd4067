extension NodeCallKind {
    /// A broker sends a `MirrorChange` to the controller. The reply is a list of optional `MirrorRefusal`.
    package static let mirrorChange = NodeCallKind(82, "mirror-changes")
    /// The payload is the name of a link, and the reply a `MirrorReport`.
    package static let mirrorReport = NodeCallKind(83, "mirror-reports")
    /// The payload is a `TurningLog.Query`, and the reply a list of `TurningLog`.
    package static let mirrorLogs = NodeCallKind(84, "mirror-logs")
    /// The payload is a `CommitRequest`, and the reply a `CommitResponse`.
    package static let mirrorCommits = NodeCallKind(85, "mirror-commits")
}
