import CSystem

/// The limit of open files and sockets of this process.
package enum DescriptorLimit {
    /// Raises the limit as far as the system allows and returns the new one.
    package static func raise() -> Int { apus_raise_descriptor_limit() }
}
