import API
import Administration
import Client
import Configuration
import Core
import Metadata
import RecordsAPI
import System

/// `apus groups dead-letters` and `apus groups redrive`.
enum DeadLetterCommands {
    static let listDeclaration = CommandDeclaration(
        "dead-letters", "List the dead letters of a share group that were not sent back.",
        options: [
            GroupsCommand.groupOption,
            OptionDeclaration("--limit", value: "COUNT", "The most letters to show; default: 1000."),
            OptionDeclaration("--search", value: "TEXT", "Only jobs with this text in their key or value."),
        ] + AdminOutput.options)

    static let redriveDeclaration = CommandDeclaration(
        "redrive", "Send dead letters of a share group back to their topics.",
        discussion: """
            With a dead-letter topic, each job is appended to its partition again, so all groups that read the topic get \
            it. Otherwise only this group gets the job, for one more delivery. After an interruption, run the same command \
            again. Exits with 3 if only some of the letters were sent.
            """,
        options: [
            GroupsCommand.groupOption,
            OptionDeclaration("--letter", value: "ID", repeated: true, "A letter of the list."),
            OptionDeclaration.flag("--all", "All letters of the list."),
            OptionDeclaration.flag("--trust-letters", "Also send jobs that their topic does not confirm."),
            OptionDeclaration.flag("--allow-duplicates", "Also send jobs that an earlier redrive may have sent."),
            OptionDeclaration.flag("--discard", "Remove the letters from the list without sending them."),
            ClientSession.jsonOption,
            OptionDeclaration("--timeout", value: "SECONDS", "Stop after this time; default: 30 for each request."),
        ] + ClientSession.options,
        exclusive: [["--letter", "--all"], ["--trust-letters", "--discard"]])

    static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let group = parsed.required("--group")
        let limit: Int = try parsed.integer("--limit", least: 1, most: 100_000) ?? 1000
        let search: String? = parsed.value("--search")
        let page = try ClientSession.administer(parsed) { admin -> DeadLetterPage in
            let queue = DeadLetterQueue(group: group, admin: admin)
            var page = try await queue.list(from: nil, limit: limit, containing: search)
            while let cursor = page.next, page.letters.count < limit {
                let further = try await queue.list(
                    from: cursor, limit: limit - page.letters.count, containing: search)
                page.letters += further.letters
                page.unreadCount += further.unreadCount
                page.next = further.next
            }
            return page
        }
        let text = self.text(of: page, isSearch: search != nil)
        APIView(page, as: DeadLetterPage.output).print(or: text, parsed, terminal)
        if page.unreadCount > 0 {
            terminal.complain(
                "\(AdminOutput.counted(page.unreadCount, "job")) cannot be shown or searched. A job without a copy "
                    + "must still be in its topic, and needs Read on that topic.")
        }
        if page.next != nil { terminal.complain("More letters may follow; raise --limit to see them.") }
        return 0
    }

    static func redrive(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let group = parsed.required("--group")
        let order = try self.order(parsed)
        let result = try self.run(order, of: group, parsed)
        var text = "\(order.discards ? "Discarded" : "Sent back") \(AdminOutput.counted(result.doneCount, "letter"))."
        if result.skippedCount > 0 { text += " Not in the list: \(result.skippedCount)." }
        if result.failedCount > 0 { text += " Failed: \(result.failedCount)." }
        APIView(result, as: RedriveResult.output).print(or: text + "\n", parsed, terminal)
        for failure in result.failures { terminal.complain("letter \(failure.id): \(failure.reason)") }
        guard result.failedCount > 0 else { return 0 }
        return result.doneCount > 0 ? AdminOutput.partialStatus : 1
    }

    /// Warns if `changes` name a topic that takes no letters. Brokers accept such a name, and object only when a job fails.
    static func warnOfUnfitTopic(in changes: [SettingChange], _ parsed: ParsedCommand, _ terminal: Terminal) {
        let topic: String = changes.first { $0.name == DeadLetterConfigKey.topic }?.value?.trimmed ?? ""
        guard !topic.isEmpty else { return }
        // The change is made, so a failed check must not fail the command.
        do {
            let problems: [String] = try ClientSession.administer(parsed) { admin -> [String] in
                try await self.problems(of: topic, admin)
            }
            for problem in problems {
                terminal.complain("warning: failed jobs will wait, because topic '\(topic)' \(problem)")
            }
        } catch {
            terminal.complain("warning: cannot check whether topic '\(topic)' takes dead letters: \(error)")
        }
    }

    /// Leaves out what the caller may not describe.
    private static func problems(of topic: String, _ admin: Admin) async throws -> [String] {
        let brokers = try await admin.describeCluster().brokers.prefix(1).map { SettingOwner.broker($0.node) }
        let outcomes = try await admin.settings(of: [SettingOwner.topic(topic)] + brokers)
        var values: [String: String] = [:]
        for outcome in outcomes {
            for config in outcome.value ?? [] { values[config.name] = config.value?.trimmed }
        }
        if let prefix = values["errors.deadletterqueue.topic.name.prefix"], !topic.hasPrefix(prefix) {
            return ["lacks the prefix '\(prefix)'; choose another topic"]
        }
        var problems: [String] = []
        let enabling = "\(DeadLetterConfigKey.isEnabled)=true"
        if let error = outcomes.first?.error, error.code == .refused(.unknownTopicOrPartition),
            values["errors.deadletterqueue.auto.create.topics.enable"] == "false"
        {
            problems.append("does not exist; create it with \(enabling)")
        }
        if values[DeadLetterConfigKey.isEnabled] == "false" {
            problems.append("takes no dead letters; set \(enabling) on it")
        }
        let policies: [String] = ConfigValue.entries(values["cleanup.policy"])
        if policies.contains("compact") { problems.append("is compacted; set cleanup.policy=delete on it") }
        return problems
    }

    /// Abandons the redrive at `--timeout`, wherever it waits. That is as safe as a kill.
    private static func run(_ order: RedriveOrder, of group: String, _ parsed: ParsedCommand) throws -> RedriveResult {
        let timeout: Interval? = try parsed.interval("--timeout")
        let session = try ClientSession(parsed)
        defer { session.close() }
        let admin = Admin(session.makeCluster(), timeout: timeout ?? .seconds(30))
        defer { admin.cluster.close() }
        let ended = OneShot<Result<RedriveResult, any Error>>()
        Task.detached {
            do {
                var step = order
                var total = RedriveResult()
                repeat {
                    total.add(try await DeadLetterQueue(group: group, admin: admin).redrive(step))
                    step.cursor = total.next
                } while step.cursor != nil
                ended.give(.success(total))
            } catch {
                ended.give(.failure(error))
            }
        }
        guard let timeout else { return try ended.wait().get() }
        // A request that has timed out knows the cause, and has a second to report it.
        let seconds: Double = Double(Int32(clamping: timeout.milliseconds)) / 1000 + 1
        guard let result = ended.wait(seconds: seconds) else {
            throw CommandFailure(
                "the redrive has not finished within --timeout, for example because of a quota; "
                    + "some letters may be done, and the same command continues with the others")
        }
        return try result.get()
    }

    private static func order(_ parsed: ParsedCommand) throws -> RedriveOrder {
        var order = RedriveOrder()
        order.trustsLetters = parsed.has("--trust-letters")
        order.allowsDuplicates = parsed.has("--allow-duplicates")
        order.discards = parsed.has("--discard")
        guard !parsed.has("--all") else { return order }
        let texts = parsed.values("--letter")
        guard (1...RedriveOrder.lettersMax).contains(texts.count) else {
            throw parsed.misuse("give --all, or --letter up to \(RedriveOrder.lettersMax) times")
        }
        order.letters = try texts.map { text throws -> LetterID in
            guard let id = LetterID(text: text) else {
                throw parsed.misuse("--letter needs [TOPIC:]PARTITION:OFFSET as in the list, and not '\(text.excerpt)'")
            }
            return id
        }
        return order
    }

    private static func text(of page: DeadLetterPage, isSearch: Bool) -> String {
        guard !page.letters.isEmpty else { return "The group has no \(isSearch ? "such " : "")dead letters.\n" }
        var table = TextTable([
            .init("Letter"), .init("Time"), .init("Topic"), .init("Partition", .right), .init("Offset", .right),
            .init("Deliveries", .right), .init("Cause"), .init("Key"), .init("Value"),
        ])
        for letter in page.letters {
            let note = letter.isInterrupted ? " (redrive not finished)" : ""
            let time: String = letter.time == Timestamp.none ? "-" : UTCTime(letter.time).wholeSeconds
            let cells: [String] = [
                "\(letter.id)", time, letter.source.topic, "\(letter.source.partition)",
                "\(letter.sourceOffset)", letter.deliveryCount?.description ?? "-", letter.cause + note,
            ]
            table.add(cells + letter.excerpts)
        }
        return table.text
    }
}
