/// The files that a schema can import without a reference. They are parsed when the first one is needed.
enum BuiltInImports {
    private static let descriptorPath = "google/protobuf/descriptor.proto"

    private static let files: [String: LinkedFile] = {
        var files: [String: LinkedFile] = [:]
        for (path, declarations) in Self.declarations {
            let syntax = path == Self.descriptorPath ? "proto2" : "proto3"
            let package = path.split(separator: "/").dropLast().joined(separator: ".")
            let text = "syntax = \"\(syntax)\"; package \(package); \(declarations)"
            do throws(SchemaError) {
                let file = try Linker.link(try Parser.file(Array(text.utf8)), isNew: true) { files[$0] }
                files[path] = file
            } catch {
                preconditionFailure("the built-in \(path) is invalid: \(error)")
            }
        }
        return files
    }()

    /// The types of descriptor.proto, which declare the standard options.
    static let descriptorTypes = Self.files[Self.descriptorPath]?.types ?? FileTypes()

    /// The messages of options by their short names, with the standard options that pass between text and a descriptor.
    /// `Message.isMapEntry` stands for `map_entry`. The other omitted options serve only editions and the compiler.
    static let optionTypes: [String: MessageType] = {
        let messages = Self.files[Self.descriptorPath]?.file.members.messages ?? []
        var types: [String: MessageType] = [:]
        for var message in messages where message.name.hasSuffix("Options") {
            message.fields.removeAll { $0.kind == .message || $0.name == "map_entry" || $0.name == "verification" }
            types[message.name] = MessageType(
                message, name: "google.protobuf.\(message.name)", package: "google.protobuf", isProto3: false)
        }
        return types
    }()

    /// The types of the files that an `Any` can hold without an import.
    static let wellKnownTypes: [FileTypes] = [
        "any", "duration", "empty", "field_mask", "struct", "timestamp", "wrappers",
    ]
    .compactMap { Self.files["google/protobuf/\($0).proto"]?.types }

    static func file(at path: String) -> LinkedFile? { path.isASCII ? self.files[path] : nil }
}
