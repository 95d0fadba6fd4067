package import Core
package import Messages

/// The feature that nodes register if they know groups, roles, sign-on and connectors. It is never finalized.
package enum RoleFeature {
    package static let name = "apus.roles"
    /// Brokers also register this one if they are configured for sign-on or for groups.
    package static let signOnName = "apus.sign.on"
    package static let range = FeatureRange(min: 0, max: 1)

    /// Why the cluster cannot use these features; nil if it can.
    package static func refusal(in image: MetadataImage) -> String? { image.refusal(ofFeature: Self.name) }

    /// Whether a role has members, or a broker is configured for sign-on or for groups.
    package static func isUsed(in image: MetadataImage) -> Bool {
        !image.accessControl.members.isEmpty || image.brokers.values.contains { $0.features[Self.signOnName] != nil }
    }

    /// Whether a broker needs the feature to register, because it could otherwise ignore a denial.
    package static func isRequired(of broker: NodeID, in image: MetadataImage) -> Bool {
        guard image.accessControl.members.isEmpty else { return true }
        // During an upgrade, sign-on is still refused, and the remaining old brokers must be able to restart.
        if let known = image.brokers[broker], known.features[Self.name] == nil { return false }
        return image.brokers.values.contains { $0.id != broker && $0.features[Self.signOnName] != nil }
    }
}

// A membership is a config of the broker -5, which Kafka and earlier releases keep without reading it. Its name is escaped,
// because names of configs are not compared byte by byte. Its value is a version, a colon and the origin.
extension RoleMember {
    package static let resource = ConfigResource.broker(-5)

    /// The record that stores the membership, or removes it if `origin` is nil.
    package func record(origin: String?) -> ConfigRecord {
        Self.resource.record(key: self.description.percentEncoded(keeping: "-._:@"), value: origin.map { "0:\($0)" })
    }
}

extension MetadataImage {
    /// Names a node that lacks a feature of the releases after 0.3.0; nil if all have it.
    func refusal(ofFeature name: String) -> String? {
        let remedy = "needs a later release than Apus 0.3.0 for this; upgrade it, or unregister it if it is gone"
        if let broker = self.brokers.values.filter({ $0.features[name] == nil }).map(\.id).min() {
            return "broker \(broker) \(remedy)"
        }
        if let version = self.metadataVersion, version < .controllerRegistration {
            return "metadata.version is too old to show the releases of the controllers; run 'apus features upgrade'"
        }
        let controller = self.controllers.values.filter { $0.features[name] == nil }.map(\.id).min()
        return controller.map { "controller \($0) \(remedy)" }
    }

    mutating func decodeRoleMember(_ text: String?, key: String) {
        guard let member = RoleMember(String(partlyPercentEncoded: key.utf8)) else { return }
        // With a later version, only the origin is unknown. The role's denials must still apply.
        let origin: String? = text.map { $0.hasPrefix("0:") ? String($0.dropFirst(2)) : "" }
        self.accessControl.set(member, origin: origin)
    }
}
