import Foundation
package import Generator
import TestSupport

/// The layouts of all messages of a target, by name.
package enum SchemaLayouts {
    /// `target` is the name of a target with a `Schemas` directory.
    package static func layouts(of target: String) throws -> [String: MessageLayout] {
        var layouts: [String: MessageLayout] = [:]
        for generated in GeneratedTarget.all(packageAt: Repository.root)
        where generated.folder.lastPathComponent == target {
            for (_, message) in try generated.messages() { layouts[message.name] = try MessageLayout(message) }
        }
        return layouts
    }
}
