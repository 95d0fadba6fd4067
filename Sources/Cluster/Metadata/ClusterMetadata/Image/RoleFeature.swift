package import Core
package import Messages

/// Groups, roles and sign-on, whose ACLs Kafka's brokers would ignore.
package enum RoleFeature {
    /// The feature that brokers register if they are configured for sign-on or for groups. It is never finalized.
    package static let signOnName = "apus.sign.on"
    package static let range = FeatureRange(min: 0, max: 1)

    /// Whether a role has members, or a broker is configured for sign-on or for groups.
    package static func isUsed(in image: MetadataImage) -> Bool {
        !image.accessControl.members.isEmpty || image.brokers.values.contains { $0.features[Self.signOnName] != nil }
    }

    /// Whether a broker must run Apus to register, because it could otherwise ignore a denial.
    package static func isRequired(of broker: NodeID, in image: MetadataImage) -> Bool {
        guard image.accessControl.members.isEmpty else { return true }
        // During a migration, sign-on is still refused, and the remaining brokers of Kafka must be able to restart.
        if let known = image.brokers[broker], !ReleaseFeature.isApus(known.features) { return false }
        return image.brokers.values.contains { $0.id != broker && $0.features[Self.signOnName] != nil }
    }
}

// A membership is a config of the broker -5, which Kafka keeps without reading it. Its name is escaped,
// because names of configs are not compared byte by byte. Its value is a version, a colon and the origin.
extension RoleMember {
    package static let resource = ConfigResource.broker(-5)

    /// The record that stores the membership, or removes it if `origin` is nil.
    package func record(origin: String?) -> ConfigRecord {
        Self.resource.record(key: self.description.percentEncoded(keeping: "-._:@"), value: origin.map { "0:\($0)" })
    }
}

extension MetadataImage {
    mutating func decodeRoleMember(_ text: String?, key: String) {
        guard let member = RoleMember(String(partlyPercentEncoded: key.utf8)) else { return }
        // With a later version, only the origin is unknown. The role's denials must still apply.
        let origin: String? = text.map { $0.hasPrefix("0:") ? String($0.dropFirst(2)) : "" }
        self.accessControl.set(member, origin: origin)
    }
}
