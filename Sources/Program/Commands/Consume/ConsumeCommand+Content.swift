import Administration
import Client
import Configuration
import Core
import RecordTools
import Schemas
import System

/// The options that select and decode records.
extension ConsumeCommand {
    static var contentDeclarations: [OptionDeclaration] {
        let types = PartType.allCases.map(\.rawValue)
        return [
            .flag("--decode", "Print keys and values that have a schema as JSON."),
            .flag("--readable", "Like --decode, with decimals, dates, times and UUIDs as people write them."),
            OptionDeclaration(
                "--where", value: "CONDITION", repeated: true,
                "Only records whose value fulfils this, such as 'id == 42 or total < 9.50'. It implies --decode."),
            OptionDeclaration("--key-where", value: "CONDITION", repeated: true, "The same for the key."),
            OptionDeclaration("--key", value: "TEXT", "Only records with exactly this key."),
            OptionDeclaration(
                "--column", value: "PATH", repeated: true,
                "Print this field instead of the value, such as customer.id. It implies --decode."),
            OptionDeclaration("--key-as", value: "TYPE", completion: .choices(types), "How to read keys."),
            OptionDeclaration("--value-as", value: "TYPE", completion: .choices(types), "How to read values."),
        ]
    }

    static func needsSchemas(_ parsed: ParsedCommand) -> Bool {
        parsed.has("--decode") || parsed.has("--readable")
            || ["--where", "--key-where", "--column"].contains { parsed.isGiven($0) }
    }

    static func contentOptions(_ parsed: ParsedCommand) throws -> RecordContent.Options {
        func condition(_ option: String) throws -> FieldCondition? {
            guard parsed.isGiven(option) else { return nil }
            do {
                return try FieldCondition(allOf: parsed.values(option))
            } catch {
                throw parsed.misuse("\(option): \(error)")
            }
        }
        var options = RecordContent.Options()
        options.key = parsed.value("--key").map { Array($0.utf8) }
        options.keyType = parsed.value("--key-as").flatMap { PartType(rawValue: $0) } ?? .auto
        options.valueType = parsed.value("--value-as").flatMap { PartType(rawValue: $0) } ?? .auto
        options.keyCondition = try condition("--key-where")
        options.valueCondition = try condition("--where")
        options.style = parsed.has("--readable") ? .readable : .standard
        options.columns = try parsed.values("--column").map { text in
            do { return try FieldPath(text) } catch { throw parsed.misuse("--column: \(error)") }
        }
        return options
    }

    /// The paths that the subjects of each topic lack. It warns of them at once, because the command may never end.
    static func doubts(
        about options: RecordContent.Options, topics: [String], _ registry: RegistryCall, _ terminal: Terminal
    ) -> [PathDoubt] {
        func doubt(_ option: String, _ paths: [FieldPath]?, isKey: Bool) -> PathDoubt? {
            guard let paths, !paths.isEmpty, (isKey ? options.keyType : options.valueType) == .auto else { return nil }
            let outcome = Result { try OneShot.run { try await registry.check(paths, topics: topics, isKey: isKey) } }
            // Plain JSON is searched without a registry, and a record that needs its schema reports the failure.
            guard case .success(let check) = outcome, let problem = check.problem else { return nil }
            terminal.complain("warning: \(option): \(problem)")
            return PathDoubt(check, origin: option, isKey: isKey)
        }
        return [
            doubt("--key-where", options.keyCondition?.paths, isKey: true),
            doubt("--where", options.valueCondition?.paths, isKey: false),
            doubt("--column", options.columns, isKey: false),
        ].compactMap(\.self)
    }
}

extension RegistryCall {
    fileprivate func check(_ paths: [FieldPath], topics: [String], isKey: Bool) async throws -> PathCheck {
        var check = PathCheck(paths)
        var subjects: [Subject] = []
        for topic in topics {
            let prefix = ":*:\(topic)-".percentEncoded(keeping: String.unreservedPunctuation)
            let names = try await self.json("GET", "/subjects?deleted=true&subjectPrefix=\(prefix)").elements ?? []
            let own = PathCheck.subjects(of: topic, isKey: isKey, among: names.compactMap(\.string).map { Subject($0) })
            // A topic without schemas may have any field.
            guard !own.isEmpty else { return check }
            subjects += own
        }
        let catalog = SchemaCatalog()
        for subject in subjects.map(\.description) where !check.isSettled {
            let route = "/subjects/\(subject.percentEncoded(keeping: String.unreservedPunctuation))/versions"
            let numbers = try await self.json("GET", "\(route)?deleted=true").elements ?? []
            for number in numbers.reversed() where !check.isSettled {
                let version = try await self.json("GET", "\(route)/\(number.compact)?deleted=true")
                guard let id = version["id"]?.integer.flatMap({ Int32(exactly: $0) }) else { continue }
                let (key, registry, _) = try await self.bundle(.id(id), near: subject, catalog)
                check.add(key, in: registry, catalog)
            }
        }
        return check
    }
}
