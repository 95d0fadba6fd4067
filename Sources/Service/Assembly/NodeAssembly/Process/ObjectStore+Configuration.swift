package import Configuration
import Glibc
package import System
import Wire

extension ObjectStore {
    /// Opens the configured store. It sends no request, so the store may be down.
    ///
    /// - Parameter log: only a process with a log deletes the files of interrupted puts.
    package static func open(_ configuration: CloudConfiguration, log: Logger? = nil) throws(StartError) -> ObjectStore
    {
        switch configuration.store {
        case .directory(let path):
            do throws(SystemError) {
                return try .directory(path, anchor: ObjectKeys.identities, swept: log.map(Self.sweepReport))
            } catch {
                throw StartError(.system, "cannot create the threads for apus.cloud.store: \(error)")
            }
        case .s3(let bucket):
            var settings = S3Settings(bucket: bucket.name, prefix: bucket.prefix)
            settings.endpoint = bucket.endpoint
            settings.region = bucket.region
            settings.isInHostName = bucket.isInHostName
            settings.authoritiesPath = bucket.authoritiesPath
            if let keyID = bucket.accessKeyID, let secret = bucket.secretAccessKey {
                settings.credentials = Credentials(keyID: keyID, secret: secret)
            }
            do throws(S3SettingsError) {
                return try .s3(settings, environment: Self.environment)
            } catch {
                throw StartError(.storage, "cannot use apus.cloud.store: \(error)")
            }
        }
    }

    private static func sweepReport(to log: Logger) -> ObjectDirectory.SweepReport {
        { path, byteCount in
            log.info("deleted the file of an interrupted put", ["path": LogValue(path), "bytes": LogValue(byteCount)])
        }
    }

    private static var environment: [String: String] {
        var variables: [String: String] = [:]
        var next = environ
        while let entry = next.pointee {
            let parts = String(cString: entry).split(separator: "=", maxSplits: 1)
            if parts.count == 2 { variables[String(parts[0])] = String(parts[1]) }
            next += 1
        }
        return variables
    }
}
