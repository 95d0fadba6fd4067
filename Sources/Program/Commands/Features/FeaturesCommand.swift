import Administration
import Client
import Configuration
import Core
import Log

/// `apus features`: like Kafka's `kafka-features`.
enum FeaturesCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "features", "Describe, upgrade and downgrade the features of the cluster.",
                examples: [
                    "apus features describe", "apus features upgrade --release-version 4.3",
                    "apus features upgrade --feature kraft.version=1",
                ]),
            subcommands: [
                Command(self.describeDeclaration) { try self.describe($0, $1) },
                Command(self.upgradeDeclaration) { try self.change(.upgrade, $0, $1) },
                Command(self.downgradeDeclaration) { try self.change(self.downwards($0), $0, $1) },
                Command(self.disableDeclaration) { try self.disable($0, $1) },
            ])
    }

    private static let metadataVersion = "metadata.version"

    private static let dryRunOption = OptionDeclaration.flag("--dry-run", "Only validate the change.")
    private static let unsafeOption = OptionDeclaration.flag("--unsafe", "Also if metadata may be lost.")

    private static let levelOptions = [
        OptionDeclaration(
            "--release-version", short: "-r", value: "RELEASE",
            "The levels of a Kafka release such as 4.3, except that of kraft.version."),
        OptionDeclaration("--metadata", value: "RELEASE", "Only metadata.version, such as 4.3-IV0."),
        OptionDeclaration(
            "--feature", short: "-f", value: "NAME=LEVEL", repeated: true,
            "The level of a feature; takes precedence over the release."),
        Self.dryRunOption,
    ]

    private static let describeDeclaration = CommandDeclaration(
        "describe", "Show the level of each feature, and the levels that a broker supports.",
        options: AdminOutput.options)

    private static let upgradeDeclaration = CommandDeclaration(
        "upgrade", "Raise the levels of features.",
        discussion: """
            Every node must support the new levels. kraft.version=1 lets the voters of the quorum change. It cannot be \
            undone, and neither can most upgrades of metadata.version.
            """,
        options: Self.levelOptions + AdminOutput.options, exclusive: [["--release-version", "--metadata"]])

    private static let downgradeDeclaration = CommandDeclaration(
        "downgrade", "Lower the levels of features.",
        options: Self.levelOptions + [Self.unsafeOption] + AdminOutput.options,
        exclusive: [["--release-version", "--metadata"]])

    private static let disableDeclaration = CommandDeclaration(
        "disable", "Lower features to level 0.",
        options: [
            OptionDeclaration("--feature", short: "-f", value: "NAME", required: true, repeated: true, "The feature."),
            Self.dryRunOption, Self.unsafeOption,
        ] + AdminOutput.options)

    private static func describe(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let described = try ClientSession.administer(parsed) { try await $0.describeFeatures() }
        var table = TextTable([.init("Feature"), .init("Level"), .init("Lowest"), .init("Highest")])
        let values = described.features.map { feature in
            let levels = [feature.level, feature.supported.lowerBound, feature.supported.upperBound]
            table.add([feature.name] + levels.map { self.text($0, of: feature.name) })
            return JSONValue.object([
                "feature": .string(feature.name), "level": .integer(Int64(feature.level)),
                "release": AdminOutput.json(text: self.release(feature.level, of: feature.name)),
                "minSupported": .integer(Int64(levels[1])), "maxSupported": .integer(Int64(levels[2])),
            ])
        }
        let json = JSONValue.object(["epoch": .integer(described.epoch), "features": .array(values)])
        terminal.write(parsed.has("--json") ? json.indentedText + "\n" : table.text)
        return 0
    }

    private static func downwards(_ parsed: ParsedCommand) -> FeatureUpdate.Direction {
        parsed.has("--unsafe") ? .unsafeDowngrade : .downgrade
    }

    private static func disable(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let levels = Dictionary(parsed.values("--feature").map { ($0, Int16(0)) }, uniquingKeysWith: { $1 })
        return try self.apply(levels, defaults: [:], self.downwards(parsed), parsed, terminal)
    }

    private static func change(
        _ direction: FeatureUpdate.Direction, _ parsed: ParsedCommand, _ terminal: Terminal
    ) throws -> Int32 {
        var levels: [String: Int16] = [:]
        var defaults: [String: Int16] = [:]
        for option in ["--release-version", "--metadata"] {
            guard let name = parsed.value(option) else { continue }
            guard let release = KafkaRelease.named(name) else {
                throw parsed.invalid(option, "a release from 3.3 to \(KafkaRelease.newest.name)")
            }
            levels[self.metadataVersion] = release.level
            if option == "--release-version" { defaults = release.impliedLevels }
        }
        for text in parsed.values("--feature") {
            let sides = text.split(separator: "=", maxSplits: 1).map(\.trimmed)
            let release = sides.count == 2 && sides[0] == self.metadataVersion ? KafkaRelease.named(sides[1]) : nil
            guard sides.count == 2, let level = Int16(sides[1]) ?? release?.level, level >= 0 else {
                throw parsed.misuse("--feature \(text): expected NAME=LEVEL, such as kraft.version=1")
            }
            guard levels.updateValue(level, forKey: sides[0]) == nil else {
                throw parsed.misuse("the level of \(sides[0]) is given twice")
            }
        }
        guard !levels.isEmpty else { throw parsed.misuse("specify --release-version, --metadata or --feature") }
        return try self.apply(levels, defaults: defaults, direction, parsed, terminal)
    }

    private static func apply(
        _ levels: [String: Int16], defaults: [String: Int16], _ direction: FeatureUpdate.Direction,
        _ parsed: ParsedCommand, _ terminal: Terminal
    ) throws -> Int32 {
        let isDryRun = parsed.has("--dry-run")
        let updates = try ClientSession.administer(parsed) { admin in
            let updates = try await admin.describeFeatures().updates(to: levels, defaults: defaults, direction)
            try await admin.apply(updates, direction, validateOnly: isDryRun)
            return updates
        }
        let values = updates.map {
            JSONValue.object([
                "feature": .string($0.name), "from": .integer(Int64($0.from)), "to": .integer(Int64($0.to)),
                "changed": .boolean($0.from != $0.to && !isDryRun),
            ])
        }
        let verb = (isDryRun ? "can be " : "was ") + (direction == .upgrade ? "upgraded" : "downgraded")
        let lines = updates.map { update in
            let (from, to) = (self.text(update.from, of: update.name), self.text(update.to, of: update.name))
            return from == to ? "\(update.name) is at \(to) already." : "\(update.name) \(verb) from \(from) to \(to)."
        }
        AdminOutput.show(.array(values), or: lines, parsed, terminal)
        return 0
    }

    private static func release(_ level: Int16, of feature: String) -> String? {
        feature == self.metadataVersion ? KafkaRelease.at(level: level)?.name : nil
    }

    private static func text(_ level: Int16, of feature: String) -> String {
        self.release(level, of: feature).map { "\($0) (\(level))" } ?? "\(level)"
    }
}
