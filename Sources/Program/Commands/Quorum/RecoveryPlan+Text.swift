import Core
import Operations
import Raft

extension NodeReport {
    /// The role and the logs of the node, in a line.
    var summary: String {
        let metadata =
            self.metadata.isEmpty ? "no metadata" : "metadata up to epoch \(self.end.epoch), offset \(self.end.offset)"
        return "\(self.endpoints.isEmpty ? "broker" : "controller"), \(metadata), "
            + AdminOutput.counted(self.logs.count, "partition log")
            + (self.damage.map { "; its metadata log is damaged: \($0)" } ?? "")
    }

    var json: JSONValue {
        .object([
            "clusterId": .string(self.clusterID), "node": AdminOutput.json(self.id),
            "controller": .boolean(!self.endpoints.isEmpty), "epoch": AdminOutput.json(self.end.epoch),
            "endOffset": AdminOutput.json(self.end.offset), "damage": AdminOutput.json(text: self.damage),
            "partitionLogs": AdminOutput.json(count: self.logs.count),
        ])
    }
}

extension RecoveryPlan {
    var lines: [String] {
        let address = self.voter.endpoints.first.map { " at \($0.host):\($0.port)" } ?? ""
        var lines = ["Cluster \(self.source.clusterID):"] + self.reports.map { "  node \($0.id): \($0.summary)" }
        lines += [
            "",
            "Plan \(self.id):",
            "  The metadata is that of node \(self.source.id). Later changes are lost.",
            "  Node \(self.voter.key.id)\(address) becomes the only voter of a dynamic quorum, in epoch \(self.start.epoch).",
            "  Leader epochs are raised, and producer ids continue at \(self.nextProducerID).",
            "  Each partition is led by the broker with its best log. Each node keeps its old metadata log.",
        ]
        func section(_ title: String, _ entries: [String]) {
            if !entries.isEmpty { lines += ["", title] + entries.map { "  \($0)" } }
        }
        section(
            "These partitions get a leader that the metadata does not list as in sync, because it has the best log:",
            self.corrected.map(\.description))
        section(
            "These partitions wait for a broker without a report. If its disks are lost and another replica runs, "
                + "elect that uncleanly before it returns:", self.waiting.map(\.description))
        section(
            "The metadata lacks these replicas, or another recovery has written them. They become stray directories, and "
                + "stay until you delete them:",
            self.unknownLogs.map {
                "\($0.log.name) on node \($0.node): topic id \($0.log.topicID), up to offset \($0.log.end.offset)"
            })
        section(
            "These mirrors are paused, because the metadata may lack a promotion or failover. If it does, run "
                + "'apus mirror failover', and otherwise 'apus mirror resume':", self.pausedMirrors)
        section("Before you apply it:", self.warnings)
        return lines + ["", "Nothing was changed. On each node above, add: --apply \(self.id) --config FILE"]
    }

    private var warnings: [String] {
        var warnings: [String] = []
        if self.hasMajority {
            warnings.append(
                "A majority of the voters has its metadata log. Start them instead, unless they cannot run "
                    + "or their metadata is older than the brokers' logs.")
        }
        if !self.missingBrokers.isEmpty {
            warnings.append(
                "Brokers without a report: \(AdminOutput.text(self.missingBrokers)). Inspect them if they have a disk "
                    + "left: records that only they have can be lost.")
        }
        // A voter with a report gets the plan, and its partitions may be needed.
        let absent = self.lostVoters.filter { id in !self.reports.contains { $0.id == id } }
        if !absent.isEmpty {
            warnings.append(
                "Lost voters: \(AdminOutput.text(absent)). The recovered quorum ends them if it reaches them; until "
                    + "then they can form a second quorum. Before they start, apply this plan or empty their metadata "
                    + "directories.")
        }
        if self.hasObjectStore {
            warnings.append(
                "The objects of topics that the metadata lacks stay in the store until you delete them. Find "
                    + "them with 'apus cloud status', and save them with 'apus cloud export'.")
        }
        return warnings + [
            "All nodes need the voter in controller.quorum.bootstrap.servers, and none may have controller.quorum.voters."
        ]
    }

    var json: JSONValue {
        .object([
            "plan": .string(self.id), "nodes": .array(self.reports.map(\.json)),
            "source": AdminOutput.json(self.source.id), "voter": AdminOutput.json(self.voter.key.id),
            "epoch": AdminOutput.json(self.start.epoch), "nextProducerId": AdminOutput.json(self.nextProducerID),
            "hasMajority": .boolean(self.hasMajority), "lostVoters": AdminOutput.json(self.lostVoters),
            "missingBrokers": AdminOutput.json(self.missingBrokers),
            "correctedPartitions": .array(self.corrected.map { AdminOutput.json($0) }),
            "waitingPartitions": .array(self.waiting.map { AdminOutput.json($0) }),
            "pausedMirrors": .array(self.pausedMirrors.map { JSONValue.string($0) }),
            "unknownLogs": .array(
                self.unknownLogs.map {
                    AdminOutput.json(
                        $0.log.name,
                        [
                            "node": AdminOutput.json($0.node), "topicId": .string("\($0.log.topicID)"),
                            "endOffset": AdminOutput.json($0.log.end.offset),
                        ])
                }),
        ])
    }
}
