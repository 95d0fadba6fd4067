package import Core
package import SimulatedStorage

/// A fault. Faults with a duration are undone when it has elapsed: processes restart, and links work again.
package enum Fault: Hashable, Sendable {
    /// `kill -9`. The page cache survives.
    case kill(NodeID)
    /// `kill -9` during the disk operation after the given number of others. The operation may be completed partially.
    case killWithinWrite(NodeID, operations: Int)
    /// Power loss of a machine. Unflushed writes survive completely, partially, at a wrong position or not at all.
    case losePower(NodeID)
    case losePowerWithinWrite(NodeID, operations: Int)
    /// Power loss of a machine that restarts immediately. It refuses connections until the process runs again.
    case reboot(NodeID)
    /// `kill -9` of all nodes at the same time.
    case killAll
    /// Power loss of all machines at the same time. Allowed only if each record is flushed before it is acknowledged.
    case losePowerEverywhere
    /// The same during a disk operation of one node. If records are not flushed, only dedicated controllers lose power.
    case losePowerEverywhereWithinWrite(NodeID, operations: Int)
    /// `kill -9` of all nodes in a zone.
    case killZone(String)
    /// SIGSTOP, and SIGCONT at the end.
    case pause(NodeID)
    /// The same for all nodes at once, as when the machine under them stalls.
    case pauseAll
    /// A controlled shutdown.
    case shutDown(NodeID)
    /// `kill -9` and a restart with an empty disk in place of the one with the log directories.
    case replaceDisk(NodeID)
    /// A controlled shutdown and a restart with an empty disk in place of the one with one of the log directories.
    case exchangeDisk(NodeID)
    /// `kill -9`, unregistration, and a restart with the same id and empty disks in place of those with the log
    /// directories.
    case reinstall(NodeID)
    /// Bits of stored records change. In the end, an operator replaces the disk if some have no good copy.
    case rot(NodeID)
    /// `kill -9` and a restart with the log directories in this state.
    case tamper(NodeID, DiskState)
    /// About one of `interval` reads of records returns a wrong bit, although the file is correct.
    case flipReads(NodeID, interval: Int)
    /// `kill -9` and a restart with another value of a config.
    case reconfigure(NodeID, key: String, value: String)
    /// Two nodes cannot communicate.
    case cut(NodeID, NodeID)
    /// The second node receives nothing from the first.
    case cutOneWay(NodeID, NodeID)
    /// A node cannot communicate with other nodes or clients.
    case isolate(NodeID)
    /// A node receives nothing, or nothing that it sends arrives.
    case deafen(NodeID)
    case silence(NodeID)
    /// The nodes of a zone cannot communicate with those outside.
    case cutZone(String)
    /// All messages from and to a node take longer.
    case slowLinks(NodeID, Interval)
    /// The connections of a node break.
    case breakConnections(NodeID, SimulatedNetwork.Break)
    /// Flushes take longer by a factor, and so does every second job that writes or reads records.
    case slowDisk(NodeID, factor: Int64)
    /// Flushes and jobs do not return until the end, and with `hangWrites` neither do writes and reads of records. A
    /// disk that has only the metadata log goes on writing and flushing it.
    case hangFlushes(NodeID)
    case hangWrites(NodeID)
    /// Disk operations of one kind fail with EIO.
    case failReads(NodeID)
    case failWrites(NodeID)
    case failSynchronizing(NodeID)
    /// The disk is full after `room` more bytes.
    case fillDisk(NodeID, room: Int64)
    /// The processor is slower by a factor.
    case slowProcessor(NodeID, factor: Int64)
    /// The wall clock jumps.
    case jumpClock(NodeID, milliseconds: Int64)
    /// A node cannot communicate with other nodes, but with clients and the object store.
    case cutFromNodes(NodeID)
    /// A broker cannot communicate with other brokers, but with controllers and clients.
    case cutFromPeers(NodeID)
    /// All requests to the object store fail, or those of one node.
    case storeDown
    case cutFromStore(NodeID)
    /// The object store has delays, errors, lost responses and late effects, at rates that come from the seed.
    case unreliableStore(seed: UInt64)
    /// The object store breaks a promise about the objects with which brokers try it, so that they stop and resume.
    case inconsistentStore(SimulatedObjectStore.Promise)
    /// A copy of a broker's log directories. At the end, the broker is killed and starts from the copy.
    case olderDisk(NodeID)
    /// A copy of the object store. At the end, all brokers are killed and start with the copy.
    case olderStore
    /// Several faults in a certain order.
    case sequence(FaultSequence)

    /// Whether a broker is unregistered.
    var unregisters: Bool {
        if case .reinstall = self { true } else { false }
    }

    /// The name of the kind of fault, for statistics.
    package var name: String {
        let text = "\(self)"
        return String(text.prefix { $0 != "(" })
    }
}

/// A fault with its time and duration.
package struct FaultStep: Hashable, Sendable {
    /// The time since the start of the plan.
    package var time: Interval
    package var fault: Fault
    /// The duration.
    package var lasting: Interval

    package init(time: Interval, fault: Fault, lasting: Interval) {
        self.time = time
        self.fault = fault
        self.lasting = lasting
    }
}
