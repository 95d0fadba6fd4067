/// Generates access to the fields that a node handles in the same way for all responses: error codes and throttle time.
package struct ResponseRenderer {
    private let layout: MessageLayout

    /// The source file with an extension for each response among `layouts`.
    package static func source(_ layouts: [MessageLayout]) -> String {
        SwiftSource.file { source in
            source.line("public import Core")
            for layout in layouts where layout.message.kind == .response {
                source.line("")
                ResponseRenderer(layout: layout).render(to: &source)
            }
        }
    }

    private func render(to source: inout SwiftSource) {
        let message = self.layout.structures[0]
        let shapes = self.shapes(of: message)
        let throttle = shapes.firstIndex { $0.name == "throttleTimeMs" }
        var protocols: [String] = []
        if shapes.contains(where: { $0.name == "errorCode" }) { protocols.append("WholeErrorResponse") }
        if throttle != nil { protocols.append("ThrottledResponse") }
        let conformances = protocols.isEmpty ? "" : ": " + protocols.joined(separator: ", ")
        source.block("extension \(message.name)\(conformances)") { source in
            if let throttle {
                let since = throttle == 0 ? "\(shapes[0].versions.lowest)" : "nil"
                source.line("public static var beginsWithThrottleTimeFrom: Int16? { \(since) }")
                source.line("")
            }
            source.line("@inlinable")
            source.block("public func reportErrors(_ report: (ErrorCode) -> Void)") { source in
                self.reportErrors(of: message, named: "self", to: &source)
            }
        }
    }

    private func reportErrors(of structure: MessageLayout.Structure, named name: String, to source: inout SwiftSource) {
        if let code = self.errorCode(of: structure) { source.line("report(\(name).\(code.name))") }
        for (shape, inner) in self.entriesWithErrors(in: structure) {
            let property = "\(name).\(shape.name)"
            if shape.field.type.isArray {
                source.block("for entry in \(property)\(shape.isOptional ? " ?? []" : "")") {
                    self.reportErrors(of: inner, named: "entry", to: &$0)
                }
            } else if shape.isOptional {
                source.block("if let entry = \(property)") { self.reportErrors(of: inner, named: "entry", to: &$0) }
            } else {
                self.reportErrors(of: inner, named: property, to: &source)
            }
        }
    }

    /// The first error code of a structure is its outcome. Later ones, such as `TopicConfigErrorCode`, concern a detail.
    private func errorCode(of structure: MessageLayout.Structure) -> FieldShape? {
        self.shapes(of: structure).first { $0.typeName == "ErrorCode" }
    }

    /// The fields whose structures contain an error code at any depth.
    private func entriesWithErrors(in structure: MessageLayout.Structure) -> [(FieldShape, MessageLayout.Structure)] {
        self.shapes(of: structure).compactMap { shape in
            guard let name = shape.field.type.structureName, let inner = self.layout[name],
                self.errorCode(of: inner) != nil || !self.entriesWithErrors(in: inner).isEmpty
            else { return nil }
            return (shape, inner)
        }
    }

    private func shapes(of structure: MessageLayout.Structure) -> [FieldShape] {
        structure.fields.compactMap { FieldShape($0, in: structure) }
    }
}
