package import Core

/// `apus.brokers.suspected.causes`: the cause of the latest verdict against each suspected broker, for the findings.
package struct SuspicionCauses: Equatable, Sendable {
    package static let key = "apus.brokers.suspected.causes"

    package var byBroker: [NodeID: Verdict.Cause] = [:]

    /// Entries that this version does not know are left out.
    package init(_ image: MetadataImage) {
        for entry in (image.configuration(of: .defaultBroker)[Self.key] ?? "").split(separator: ",") {
            let parts = entry.split(separator: ":")
            guard parts.count == 2, let id = Int32(parts[0]) else { continue }
            self.byBroker[NodeID(id)] = Verdict.Cause(rawValue: String(parts[1]))
        }
    }

    package var text: String {
        self.byBroker.sorted { $0.key < $1.key }.map { "\($0.key):\($0.value.rawValue)" }.joined(separator: ",")
    }
}
