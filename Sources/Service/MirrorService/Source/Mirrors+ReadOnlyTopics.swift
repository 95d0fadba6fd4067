import Core
import Messages
import Metadata
package import Serving
import Wire

extension Mirrors {
    /// Answers `/apus/v1/read-only-topics` on a broker that serves no routes to commands, so that `apus apply` does not take
    /// the copies for ordinary topics.
    package static func serveReadOnlyTopics(on calls: NodeCalls, metadata: PublishedMetadata) {
        calls.serveCommand(at: "/apus/v1/read-only-topics") { _, caller, reply in
            let image: MetadataImage = metadata.current.image
            let seesMirrors = caller.allows(.describe, on: .cluster, ResourceType.clusterName, audit: .probe)
            var rows: [JSONValue] = []
            for name in image.readOnlyTopics where caller.allows(.describe, on: .topic, name, audit: .probe) {
                var mirror = JSONValue.null
                if seesMirrors, let link = image.mirrorTopic(named: name)?.link { mirror = .string(link) }
                rows.append(JSONValue.object(["topic": .string(name), "mirror": mirror]))
            }
            let body = JSONValue.object(["data": .array(rows)])
            var response = CommandResponse()
            response.status = 200
            response.body = ByteSlice(Array(body.text.utf8))
            reply(response)
        }
    }
}
