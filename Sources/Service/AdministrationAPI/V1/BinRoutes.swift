package import API
import Administration
import Client
import Core
package import Metadata

/// The deleted topics and the lowered retentions that can be undone.
package enum BinRoutes {
    static let all = [Self.list, Self.undelete, Self.purge]

    /// An entry in the API and in `apus topics bin --json`.
    package static let entry = Output<BinEntry>.object("BinEntry") { o in
        o.field("topic", .string) { $0.name }
        o.field("topic_id", .string) { $0.topicID.description }
        o.field("cause", .oneOf(["deletion", "retention"])) { $0.cause }
        o.field("since", .time) { $0.time }
        o.field("until", .time) { $0.expiry }
    }

    private static let entries = Self.entry.data("BinEntryList")

    private static let list = V1.route(.get, "/bin", id: "listBin", tag: "Topics", "List what can be undeleted.") { r in
        r.returns(Self.entries) { call in try await call.admin.bin() }
    }

    private static let undelete = V1.route(
        .post, "/topics/{topic}/undelete", id: "undeleteTopic", tag: "Topics", "Bring back a topic or its old records."
    ) { r in
        let name = r.path("topic", .topic)
        let id = r.query("topic_id", optional: .string, "Chooses one of several topics with the name.")
        let replaces = r.query("replace", .bool, default: false, "Moves a topic that has the name now to the bin.")
        r.authorize { call in try call.require(.delete, on: .topic, call[name]) }
        return r.returns(Self.entries) { call in
            try await call.admin.changeBin(call[replaces] ? .replace : .restore, topic: call[name], id: call[id])
        }
    }

    private static let purge = V1.route(
        .post, "/topics/{topic}/purge", id: "purgeTopic", tag: "Topics", "Erase what the bin has of a topic."
    ) { r in
        let name = r.path("topic", .topic)
        let id = r.query("topic_id", optional: .string, "Chooses one of several topics with the name.")
        r.authorize { call in try call.require(.delete, on: .topic, call[name]) }
        return r.returns(Self.entries) { call in
            try await call.admin.changeBin(.purge, topic: call[name], id: call[id])
        }
    }
}
