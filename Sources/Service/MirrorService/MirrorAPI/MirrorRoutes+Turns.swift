import API
import Core
import Metadata
import Mirroring

/// The routes that turn the direction of a mirror.
extension MirrorRoutes {
    /// The members that the bodies of a failback and a reversal share.
    private struct TurnFields: Sendable {
        let file: Parameter<String?>
        let isDryRun: Parameter<Bool>
        let discardsEarlier: Parameter<Bool>
        let seconds: Parameter<Int>

        init(_ r: inout RouteDeclaration, source: String) {
            r.discussion =
                "Both sites must run Apus. Repeat the same request at the same broker until its step is planned, done, undone "
                + "or refused. After 10 s without one, the work stops; a later request at any broker continues it."
            self.file = r.field("source", optional: MirrorRoutes.name, source + " Not needed to continue.")
            self.isDryRun = r.field("dry_run", .bool, default: false, "Only tell what would happen to each topic.")
            self.discardsEarlier = r.field(
                "discard_earlier", .bool, default: false,
                "Let the old source delete early records that the new one lacks, and tables of topics copied anew.")
            self.seconds = r.field("wait_seconds", .int(1...86_400), default: 120, "How long each step may wait.")
        }
    }

    /// No body is larger.
    private static let payloadBytesMax = 8 << 20

    private func turn(_ kind: TurnRequest.Kind, _ name: String, _ fields: TurnFields, _ call: Call) async throws
        -> TurnProgress
    {
        var request = TurnRequest(kind: kind, name: name)
        request.file = call[fields.file]
        request.isDryRun = call[fields.isDryRun]
        request.discardsEarlier = call[fields.discardsEarlier]
        request.patience = .seconds(Int64(call[fields.seconds]))
        let clusterID = call.node.clusterID
        if request.isDryRun || self.turns.isRunning(request) {
            return try await self.turns.turn(request, clusterID: clusterID)
        }
        return try await call.audit("mirror:\(name)") { try await self.turns.turn(request, clusterID: clusterID) }
    }

    var failBack: Route {
        Route(
            .post, "/apus/v1/mirrors/{mirror}/failback", id: "failBackMirror", tag: Self.tag,
            "Make this cluster a mirror of the site that has taken over from it."
        ) { r in
            let name = r.path("mirror", Self.name)
            let fields = TurnFields(&r, source: "The client file here that leads to the other site.")
            r.authorize { call in try call.require(.alter, on: .cluster) }
            return r.returns(MirrorShapes.turn) { call in try await self.turn(.failback, call[name], fields, call) }
        }
    }

    var reverse: Route {
        self.route(.post, "/reverse", id: "reverseMirror", "Swap a mirror and its source.") { r, find in
            let fields = TurnFields(&r, source: "The client file at the other site that leads here.")
            let undoes = r.field("undo", .bool, default: false, "Make the source writable again after an interruption.")
            return r.returns(MirrorShapes.turn) { call in
                let link = try find(call)
                if call[undoes], call[fields.isDryRun] { throw APIError.invalid("has no dry run", field: "undo") }
                return try await self.turn(call[undoes] ? .undo : .reverse, link.name, fields, call)
            }
        }
    }

    var lineage: Route {
        self.route(.get, "/lineage", id: "getMirrorLineage", "Tell the other site where the topics come from.") {
            r, find in
            r.discussion = "It is for brokers, and also needs Describe on all topics of the mirror."
            return r.returns(MirrorShapes.payload) { call in
                let link = try find(call)
                let topics = call.node.image.mirrorTopics(of: link.name)
                guard topics.allSatisfy({ call.allows(.describe, on: .topic, $0.topic.name) }) else {
                    throw APIError.denied("the user needs Describe on all topics of mirror '\(link.name)'")
                }
                return self.turns.lineage(of: link, clusterID: call.node.clusterID)
            }
        }
    }

    var hashes: Route {
        self.route(.get, "/hashes", id: "getMirrorHashes", "Tell the other site the hashes of some batches.") {
            r, find in
            r.discussion = "It is for brokers, and also needs Read on the topic."
            let topic = r.query("topic", Input<String>.topic)
            let partition = r.query("partition", Input<PartitionIndex>.partition)
            let offset = r.query("offset", Input<Offset>.offset)
            let bytesMax = r.query("max_bytes", Input<Int>.int(1...BatchHashes.fetchBytesMax))
            return r.returns(MirrorShapes.payload) { call in
                _ = try find(call)
                try call.require(.read, on: .topic, call[topic])
                let name = TopicPartition(topic: call[topic], partition: call[partition])
                let start: Offset = call[offset]
                // A batch can exceed the limit, so a request that waits for its turn must not hold one.
                return try await call.inTurn { () async throws -> String in
                    let bytes = try await call.admin.fetchOnce(name, from: start, bytesMax: call[bytesMax])
                    return try await call.compute { try BatchHashes.text(of: bytes, from: start) }
                }
            }
        }
    }

    var peer: Route {
        Route(
            .post, "/apus/v1/mirrors/{mirror}/peer", id: "answerMirrorPeer", tag: Self.tag,
            "Take a step of the other site's reversal."
        ) { r in
            r.discussion = "It is for brokers."
            let name = r.path("mirror", Self.name)
            let payload = r.field("payload", Input<String>.text(1...Self.payloadBytesMax))
            r.authorize { call in try call.require(.alter, on: .cluster) }
            return r.returns(MirrorShapes.payload) { call in
                try await call.audit("mirror:\(call[name])") {
                    try await self.turns.answer(call[payload], name: call[name], clusterID: call.node.clusterID)
                }
            }
        }
    }
}
