package import Configuration
import EventLoop
package import ObjectStore
package import Serving

extension ObjectStore {
    /// Opens the configured store. It sends no request, so the store may be down.
    package static func open(_ configuration: CloudConfiguration) throws(StartError) -> ObjectStore {
        switch configuration.store {
        case .directory(let path):
            do throws(SystemError) {
                return try .directory(path)
            } catch {
                throw StartError(.system, "cannot create the threads for apus.cloud.store: \(error)")
            }
        case .s3:
            throw StartError(.storage, "apus.cloud.store: S3 is not supported")
        }
    }
}
