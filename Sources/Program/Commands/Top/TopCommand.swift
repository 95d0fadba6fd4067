import Administration
import Client
import Configuration
import Core
import Synchronization
import System

/// `apus top`: shows a cluster live.
enum TopCommand {
    static let command = Command(
        CommandDeclaration(
            "top", "Show the cluster live: brokers, rates, busy topics, lagging groups and moves.",
            discussion: """
                Press q to quit. Rates are averages of the last 10 seconds: records from the end offsets, bytes from \
                the growth of the leaders' logs. Sizes need the ACL Describe on the cluster.

                If the output is not a terminal, or with --json or --iterations, reports are printed one after the \
                other, by default one. A JSON report is one line.
                """,
            options: [
                OptionDeclaration("--interval", short: "-i", value: "SECONDS", "The time between updates; default: 2."),
                OptionDeclaration(
                    "--iterations", short: "-n", value: "COUNT", "The number of reports to print; 0 for no end."),
                ClientSession.jsonOption,
                OptionDeclaration("--timeout", value: "SECONDS", "How long to wait for a broker; default: 3."),
            ] + ClientSession.options,
            examples: ["apus top", "apus top --json --interval 10s --iterations 0"]),
        run: Self.run)

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let interval = try parsed.interval("--interval", least: .milliseconds(100)) ?? .seconds(2)
        let patience = try parsed.interval("--timeout") ?? .seconds(3)
        let iterations = try parsed.integer("--iterations")
        let isLive = iterations == nil && !parsed.has("--json") && FullScreen.isAvailable
        if isLive { FullScreen.takeSignals() }
        let session = try ClientSession(parsed)
        defer { session.close() }
        let admin = session.impatientAdmin(patience)
        defer { admin.cluster.close() }
        let watch = TopWatch(admin, interval: interval)
        if isLive { return try self.show(watch, terminal) }
        return try OneShot.run {
            try await self.print(watch, count: iterations ?? 1, isJSON: parsed.has("--json"), terminal)
        }
    }

    /// Prints reports. A failed sample counts as one, unless it is the first. Returns the exit status.
    private static func print(
        _ watch: TopWatch, count: Int, isJSON: Bool, _ terminal: Terminal
    ) async throws -> Int32 {
        var watch = watch
        _ = try await watch.next()
        var (printed, failed) = (0, 0)
        while count == 0 || printed + failed < count {
            do throws(ClientError) {
                let page = try await watch.next()
                terminal.write(isJSON ? page.json.text + "\n" : (printed > 0 ? "\n" : "") + page.text)
                printed += 1
            } catch {
                terminal.complain(error.message)
                failed += 1
            }
        }
        return failed == 0 ? 0 : printed == 0 ? 1 : AdminOutput.partialStatus
    }

    /// What the sampling task hands to the thread that draws.
    private final class Latest: Sendable {
        let state = Mutex<(page: TopPage?, error: ClientError?, version: Int)>((nil, nil, 0))
    }

    private static func show(_ watch: TopWatch, _ terminal: Terminal) throws -> Int32 {
        let latest = Latest()
        let sampling = Task.detached {
            var watch = watch
            while !Task.isCancelled {
                do throws(ClientError) {
                    let page = try await watch.next()
                    latest.state.withLock { $0 = (page, nil, $0.version + 1) }
                } catch {
                    latest.state.withLock { $0 = ($0.page, error, $0.version + 1) }
                }
            }
        }
        defer { sampling.cancel() }
        var screen = FullScreen(terminal)
        screen.enter()
        defer { screen.leave() }
        var drawn: Int?
        while true {
            let (page, error, version) = latest.state.withLock { $0 }
            if page == nil, let error { throw error }
            if drawn != version {
                let size = FullScreen.size
                screen.draw(
                    page?.lines(width: size.width, height: size.height, error: error?.message)
                        ?? [ScreenLine("Connecting...")], width: size.width)
                drawn = version
            }
            switch screen.nextEvent() {
            case .none: break
            case .redraw: drawn = nil
            case .quit(let status): return status
            }
        }
    }
}
