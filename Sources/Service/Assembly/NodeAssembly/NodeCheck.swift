package import Configuration
import Metadata
import Networking
import Serving
import System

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
            look { () throws(StartError) in try security.checkLogins(of: listener) }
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

    /// Why tiered and cloud topics may not work although the node starts, one line each. Sends no request to the store.
    package static func storeWarnings(of configuration: BrokerConfiguration) -> [String] {
        guard configuration.roles.contains(.broker) else { return [] }
        var warnings: [String] = []
        if CloudConfigKey.isCloud(configuration.settings.string(CloudConfigKey.defaultStorage)) {
            if configuration.cloud == nil {
                warnings.append(
                    "apus.log.storage=cloud: this broker cannot serve cloud topics without apus.cloud.store")
            }
            if !configuration.roles.contains(.controller) {
                warnings.append("apus.log.storage=cloud takes effect only in the files of the controllers")
            }
        }
        switch configuration.cloud?.store {
        case .directory(let path):
            if let reason = self.fault(of: path, isDirectory: true) {
                warnings.append("apus.cloud.store: \(reason); mount or create it, or write s3://bucket/prefix")
            }
        case .s3(let bucket):
            if let reason = bucket.authoritiesPath.flatMap({ self.fault(of: $0, isDirectory: false) }) {
                warnings.append("apus.cloud.s3.ca.location: \(reason)")
            }
        case nil: break
        }
        return warnings
    }

    private static func fault(of path: String, isDirectory: Bool) -> String? {
        let kind = isDirectory ? "directory" : "file"
        do {
            guard let found = try PosixFileSystem().attributes(path) else {
                return "the \(kind) \(path) does not exist"
            }
            return found.isDirectory == isDirectory ? nil : "\(path) is not a \(kind)"
        } catch {
            return "\(error)"
        }
    }
}
