import Configuration
import Core
import Glibc
import System

/// `apus login` and `apus logout`: single sign-on for a context, by the device flow of RFC 8628.
enum LoginCommand {
    static var login: Command {
        Command(
            CommandDeclaration(
                "login", "Log in with single sign-on, for all commands that use a context.",
                discussion: """
                    It prints an address to open in a browser, on this machine or another one. The context keeps the \
                    login, and commands renew it. A command with sasl.* configs of its own uses those instead.
                    """,
                options: [
                    self.contextOption,
                    OptionDeclaration(
                        "--tls-ca", value: "FILE", completion: .files,
                        "Trust the certificates in this PEM file for the URL; default: those of the system."),
                    ClientSession.jsonOption,
                ],
                operands: [
                    OperandDeclaration("URL", required: false, "The console's URL; default: that of the saved login.")
                ],
                examples: [
                    "apus context set production -b kafka.example.com:9093 --tls",
                    "apus login https://kafka.example.com/ --context production",
                ]),
            run: self.logIn)
    }

    static var logout: Command {
        Command(
            CommandDeclaration(
                "logout", "Remove the login of 'apus login', and revoke it at the provider.",
                discussion: "The exit status is 3 if the login was removed, but the request to revoke it failed.",
                options: [self.contextOption, ClientSession.jsonOption]),
            run: self.logOut)
    }

    private static let contextOption = OptionDeclaration(
        "--context", value: "NAME", "The context of the login; default: APUS_CONTEXT, or the current context.")
    /// Limits for the provider's figures. Providers ask for pauses of seconds, and their codes last minutes.
    private static let pauseSecondsMax: Int64 = 60
    private static let waitSecondsMax: Int64 = 3600
    /// The default pause between polls, and its growth after `slow_down` (RFC 8628, section 3.5).
    private static let pauseStepSeconds: Int64 = 5

    private static func logIn(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let store = ContextStore()
        let name = try self.contextName(parsed, terminal)
        let before = try store.context(name)
        guard var server = parsed.operands.first.map({ LoginServer(url: $0) }) ?? before.login?.server else {
            throw parsed.misuse("context '\(name)' has no login yet; add the console's URL")
        }
        if let path = parsed.value("--tls-ca") { server.authority = try ContextCommand.lastingPath(path) }
        let response = try self.awaitApproval(at: server, terminal)
        let login = try StoredLogin(response, from: server)
        try store.change(name) { (context: inout ContextStore.Context) throws in
            guard context.options == before.options else {
                throw CommandFailure("context '\(name)' was changed during the login; log in again")
            }
            context.login = login
        }
        let groups = response["groups"]?.strings ?? []
        let json = JSONValue.object([
            "context": .string(name), "principal": .string(login.principal),
            "groups": .array(groups.map { JSONValue.string($0) }),
        ])
        let membership = groups.isEmpty ? "no groups" : "groups: \(groups.joined(separator: ", "))"
        AdminOutput.show(
            json, or: ["context \(name) is logged in as \(login.principal)", membership], parsed, terminal)
        return 0
    }

    /// Tells the user where to go, and polls until the provider decides. Returns the response with the token.
    private static func awaitApproval(at server: LoginServer, _ terminal: Terminal) throws -> JSONValue {
        let start = try server.post("device", [:])
        guard let deviceCode = start["device_code"]?.string, let userCode = start["user_code"]?.string,
            let address = start["verification_uri_complete"]?.string ?? start["verification_uri"]?.string,
            let waitSeconds = start["expires_in"]?.integer
        else { throw server.unexpectedResponse(status: 200) }
        terminal.complain("open \(address) in a browser, and confirm the code \(userCode)")
        let deadline = MonotonicClock.now() + Interval.seconds(min(max(waitSeconds, 1), self.waitSecondsMax))
        var pauseSeconds = start["interval"]?.integer ?? self.pauseStepSeconds
        while MonotonicClock.now() < deadline {
            pauseSeconds = min(max(pauseSeconds, 1), self.pauseSecondsMax)
            sleep(UInt32(pauseSeconds))
            do throws(LoginServer.Failure) {
                let response = try server.post("token", ["device_code": .string(deviceCode)])
                switch response["status"]?.string ?? "" {
                case "pending": continue
                case "slow_down": pauseSeconds += self.pauseStepSeconds
                default: return response
                }
            } catch {
                guard error.isTemporary else { throw error }
                terminal.complain("still waiting: \(error)")
                pauseSeconds *= 2
            }
        }
        throw CommandFailure("the code has expired; run 'apus login' again")
    }

    private static func logOut(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let name = try self.contextName(parsed, terminal)
        // The secret leaves this machine also if the cluster is down.
        let login: StoredLogin? = try ContextStore().change(name) { $0.login.take() }
        var status: Int32 = 0
        var isRevoked = false
        if let login {
            do throws(LoginServer.Failure) {
                let response = try login.server.post("revocation", ["renewal": .string(login.renewal)])
                isRevoked = response["revoked"] == JSONValue.boolean(true)
            } catch {
                terminal.complain("\(error)")
                status = AdminOutput.partialStatus
            }
            if !isRevoked {
                terminal.complain("warning: the login is not revoked; a copy of it works until the provider ends it")
            }
        }
        let line = login == nil ? "context \(name) has no login" : "context \(name) is logged out"
        let json = JSONValue.object(["context": .string(name), "revoked": .boolean(isRevoked)])
        AdminOutput.show(json, or: [line], parsed, terminal)
        return status
    }

    private static func contextName(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> String {
        if let name = parsed.value("--context") ?? ClusterConnection.variables[ClusterConnection.contextVariable] {
            return name
        }
        guard let name = try ContextStore().current() else {
            throw CommandFailure(
                "a login belongs to a context; save one with 'apus context set NAME -b HOST:PORT', and add --context NAME"
            )
        }
        ContextCommand.warnOfVariables(terminal)
        return name
    }
}
