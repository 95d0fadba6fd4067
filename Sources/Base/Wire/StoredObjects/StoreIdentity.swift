package import Core

/// The object that marks a store as that of a cluster. Layout of its body: id 16, the cluster id as a string.
package struct StoreIdentity: Hashable, Sendable {
    package var id: KafkaUUID
    package var clusterID: String

    package init(id: KafkaUUID, clusterID: String) {
        self.id = id
        self.clusterID = clusterID
    }

    package init(_ bytes: ByteSlice, key: String) throws(DamagedObject) {
        self = try ObjectEnvelope.read(bytes, .identity, key: key) { (reader) throws(DecodeError) in
            StoreIdentity(id: try reader.readUUID(), clusterID: try reader.readString(compact: false))
        }
        guard key == self.key else { throw DamagedObject(key: key, reason: "it belongs at \(self.key)") }
    }

    package var key: String { ObjectKeys.identity(self.id) }

    package func encoded() -> [ByteSlice] {
        var writer = ByteWriter()
        writer.writeUUID(self.id)
        writer.writeText(self.clusterID, compact: false)
        return ObjectEnvelope.seal(.identity, [writer.finish()])
    }
}

/// How the store with which a log was served compares with the one that the cluster uses now.
package enum StoreMatch: Sendable {
    case same
    /// The operator has given up the store of the log for another.
    case other
    /// The log names no store, so it may be of either.
    case logHasNone
    /// The log names a store, but `apus.cloud.identity` is not set.
    case clusterHasNone

    /// An identity of zero means none.
    package init(log: KafkaUUID, cluster: KafkaUUID) {
        if log == cluster {
            self = .same
        } else if log == .zero {
            self = .logHasNone
        } else {
            self = cluster == .zero ? .clusterHasNone : .other
        }
    }
}
