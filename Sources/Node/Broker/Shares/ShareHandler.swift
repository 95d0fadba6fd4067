import Coordination
import Core
import Messages
import Metadata
import Networking
import Replication
import Serving
import System
import Wire

/// ShareFetch and ShareAcknowledge, keys 78 and 79, versions 1-2: share consumers acquire and acknowledge records (KIP-932).
///
/// Version 2: exact limits of records (KIP-1206), and renewal of locks (KIP-1222). As in Kafka, it is not checked that the
/// member belongs to the group, or that the partition is assigned to it.
struct ShareHandler: Sendable {
    let leader: ShareLeader

    func acknowledge(_ request: Request) throws {
        self.serve(ShareCall(try request.decode(ShareAcknowledgeRequest.self)), request)
    }

    func fetch(_ request: Request) throws {
        let call = ShareCall(try request.decode(ShareFetchRequest.self))
        guard let delay = self.leader.source.meters.throughput.whereNeeded?.delay(of: request, .fetch) else {
            return self.serve(call, request)
        }
        _ = request.loop.schedule(after: delay) { [request = request.withoutBytes()] in
            guard request.largeRequestLoop != nil || !request.connection.isClosed else { return }
            self.serve(call, request)
        }
    }

    private func serve(_ call: ShareCall, _ request: Request) {
        do throws(ShareRefusal) {
            let key = try self.admit(call, request)
            var change = ShareSessions.Request(
                key: key, epoch: call.epoch, connection: request.connection.id, account: request.caller.account)
            if let limits = call.limits {
                change.isFetch = limits.demand.recordCount > 0
                change.added = call.partitions.map(\.id)
                change.forgotten = call.forgotten
            }
            let turn = try self.leader.begin(change, on: request.connection)
            WaitingShareCall(request, call, session: key, turn, leader: self.leader).begin(call)
        } catch {
            guard error.code == .shareSessionLimitReached, let wait = call.limits?.maxWait else {
                return request.respond(refusing: error)
            }
            // Clients ask again without a pause.
            _ = request.loop.schedule(after: wait) { [request = request.withoutBytes()] in
                request.respond(refusing: error)
            }
        }
    }

    private func admit(_ call: ShareCall, _ request: Request) throws(ShareRefusal) -> ShareSessions.Key {
        guard self.leader.source.metadata.current.image.hasShareGroups else {
            throw ShareRefusal(
                .unsupportedVersion,
                "share groups are off in this cluster; turn them on with `apus features upgrade --feature share.version=1`"
                    + ", or with share.version=2 if a group has a dead-letter topic"
            )
        }
        guard request.envelope == nil else {
            throw ShareRefusal(.invalidRequest, "a share session needs a connection of its own")
        }
        guard let group = call.group, !group.isEmpty else {
            throw ShareRefusal(.invalidRequest, "the group id is missing")
        }
        if let denial = request.denial(.group, group) { throw ShareRefusal(denial) }
        if let refusal = call.refusal { throw refusal }
        return ShareSessions.Key(group: group, member: call.member ?? "")
    }
}
