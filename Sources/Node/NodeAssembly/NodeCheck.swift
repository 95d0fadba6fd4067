package import Configuration
import Logins
import Networking
import Serving
import Telemetry

/// Checks the configuration of a node beyond the syntax of its properties, without starting it.
package enum NodeCheck {
    /// The problems that would prevent the node from starting, one line each. Reads keys and certificates.
    package static func problems(of configuration: BrokerConfiguration) -> [String] {
        var problems: [String] = []
        func look(_ check: () throws(StartError) -> Void) {
            do throws(StartError) {
                try check()
            } catch {
                if !problems.contains(error.message) { problems.append(error.message) }
            }
        }
        let log = LogSink(levels: LogLevels(.error)).logger("check")
        let security: ListenerSecurity
        do throws(StartError) {
            security = try ListenerSecurity(configuration: configuration, log: log, audit: log)
        } catch {
            return problems + [error.message]
        }
        for listener in configuration.listeners.listeners {
            look { () throws(StartError) in _ = try ListenerConfiguration(listener, security) }
            look { () throws(StartError) in try security.checkPasswords(of: listener) }
        }
        for listener in configuration.management.listeners {
            look { () throws(StartError) in try security.checkExposure(ofManagement: listener) }
        }
        for name in [configuration.listeners.interBrokerName, configuration.listeners.controllerNames.first] {
            guard let name else { continue }
            look { () throws(StartError) in _ = try security.client(name) }
        }
        return problems
    }
}
