package import Core
package import Metadata
import Wire

/// What the coordinator asks of its driver.
package enum TableEffect: Equatable, Sendable {
    /// Repeat the step until it succeeds, and then report its result. A task has one step at a time.
    case perform(TableStep, TableTask)
    case respond(CallID, TableResponse)
    /// Send the request to AWS Glue once. Then `look`, and report the response if this broker still leads.
    /// There is one request at a time.
    case callGlue(action: String, body: JSONValue)
    case inform(TopicID, String)
    case warn(TopicID, String)
}

/// Identifies the steps of a table's commits, or of its sweep.
package struct TableTask: Equatable, Sendable {
    package var topic: TopicID
    var isSweep = false
}

/// A request to the store or to `__apus_tables`.
package enum TableStep: Equatable, Sendable {
    /// Leave a notice of this broker's metadata in the store.
    case announce
    /// Wait for the metadata of all notices. It never ends in another cluster's store, or after a restore elsewhere.
    case look
    /// List the folder of the table.
    case list
    case get(TableKey)
    case put(TableKey, ByteSlice)
    case delete([String])
    /// Append the record, and wait for its commit.
    case append(TableRecord)

    /// What does not apply to the step is empty.
    package struct Outcome: Sendable {
        var names: [String]
        /// Nil if the object is missing.
        var bytes: ByteSlice?

        package init(names: [String] = [], bytes: ByteSlice? = nil) {
            self.names = names
            self.bytes = bytes
        }

        /// Objects with other names are not ours, and stay.
        var keys: [TableKey] { self.names.compactMap { TableKey($0) } }
    }
}

/// What the coordinator knows at an event.
package struct TableContext: Sendable {
    package var image: MetadataImage
    package var now: Instant
    package var time: Timestamp
    /// For new tables.
    var location: TableLocation
    /// `apus.table.delete.delay.ms`
    var deleteDelay: Interval
    /// `apus.log.stray.delete.delay.ms`; nil keeps a table whose topic the coordinator did not see leave.
    package var strayDelay: Interval?
    /// The memory for the files of all tables.
    package var memoryBytes: Int
    /// `apus.table.glue.database`; empty if tables are not published.
    package var glueDatabase = ""

    package init(
        image: MetadataImage, now: Instant, time: Timestamp, location: TableLocation, deleteDelay: Interval,
        strayDelay: Interval?, memoryBytes: Int
    ) {
        self.image = image
        self.now = now
        self.time = max(time, 0)
        self.location = location
        self.deleteDelay = deleteDelay
        self.strayDelay = strayDelay
        self.memoryBytes = memoryBytes
    }
}
