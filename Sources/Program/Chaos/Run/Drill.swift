import Core
import Glibc

/// Uses `apus apply`, roles, failback, tables and dead letters beside the workload, with the commands of the manual.
/// On the run's thread.
///
/// Each phase is a function of one script. A step is repeated until it succeeds, because nodes fail meanwhile. So a phase
/// that finds a wrong result does not end, and fails at its time limit.
final class Drill {
    private let scenario: Scenario
    private let processes: ClusterProcesses
    private let folder: String
    private let interruption: Interruption
    /// Of the running phase, and of its process group.
    private var pid: Int32?

    init(_ scenario: Scenario, processes: ClusterProcesses, folder: String, interruption: Interruption) {
        self.scenario = scenario
        self.processes = processes
        self.folder = folder
        self.interruption = interruption
    }

    /// Call it when the topics exist, and before the clients start.
    func prepare() throws(ChaosError) {
        try self.start("prepare")
        guard try self.succeeds() else {
            throw ChaosError(.client, "the drill could not be prepared; see \(self.folder)/drill.log")
        }
    }

    func begin() throws(ChaosError) { try self.start("rounds") }

    /// Completes the round in progress, and checks the results. Call it when the clients have written everything.
    func finish() throws(ChaosError) -> [ExpectationOutcome] {
        try self.processes.write("", to: "\(self.folder)/drill.end")
        var outcomes: [ExpectationOutcome] = []
        for phase in ["rounds", "tables", "letters"] {
            if self.pid == nil { try self.start(phase) }
            let holds = try self.succeeds()
            let actual = holds ? "complete" : "incomplete; --dir keeps drill.log"
            outcomes.append(
                ExpectationOutcome(name: "drill-\(phase)", expected: "complete", actual: actual, holds: holds))
        }
        return outcomes
    }

    func stop() {
        guard let pid = self.pid else { return }
        kill(-pid, SIGKILL)
        waitpid(pid, nil, 0)
        self.pid = nil
    }

    private func start(_ phase: String) throws(ChaosError) {
        let topics = self.scenario.topics
        let environment: [String: String] = [
            "APUS": self.processes.program.path, "DIR": self.folder, "GROUP": WorkloadShareMember.group,
            "TOPICS": topics.map { $0.name }.joined(separator: " "),
            "JOBS": topics.filter { $0.source == nil }.map { $0.name }.joined(separator: " "),
            "STRIDE": "\(WorkloadShareMember.rejectionStride)",
        ]
        do throws(LocalClusterError) {
            self.pid = try NodeProcess.startBound(
                program: "/bin/sh", arguments: ["-c", "\(Self.script)\n\(phase)"],
                logFile: "\(self.folder)/drill.log", environment: environment
            ).pid
        } catch {
            throw ChaosError(.client, error.message)
        }
    }

    private func succeeds() throws(ChaosError) -> Bool {
        guard let pid = self.pid else { return false }
        var status: Int32 = -1
        let hasEnded = try self.interruption.wait(seconds: self.scenario.workload.settle.seconds) {
            () throws(ChaosError) in
            waitpid(pid, &status, WNOHANG) != 0
        }
        if hasEnded { self.pid = nil } else { self.stop() }
        return status == 0
    }

    private static let script = #"""
        unset APUS_BOOTSTRAP_SERVER APUS_CONTEXT
        here() { "$APUS" "$@" --command-config "$DIR/client.properties"; }
        there() { "$APUS" "$@" --command-config "$DIR/source/client.properties"; }
        step() { until echo "$(date +%T) $*"; "$@"; do sleep 0.5; done; }
        same() { [ "$1" = "$2" ] || { echo "found '$1' instead of '$2'"; false; }; }
        write() { echo "$2" | $1 produce -t drill; }
        records() { "$@" --from-beginning --exit-at-end --isolation-level read_committed --timeout-ms 10s; }

        # The role has all rights of the workload. Its other member, and one topic, change with each round.
        declare_round() {
            acl='kind: ACL, principal: "Role:clients", name: "*"'
            cat > "$DIR/drill.yaml" <<END
        - {kind: Role, name: clients, members: ["User:workload", "User:drill-$1"]}
        - {$acl, resource: topic, operations: [read, write]}
        - {$acl, resource: group, operations: [read]}
        - {$acl, resource: transactional_id, operations: [write]}
        - {kind: Topic, name: dlq.drill, partitions: 2, config: {errors.deadletterqueue.group.enable: true}}
        - {kind: Topic, name: drill, partitions: 1}
        - {kind: Topic, name: drill-$1, partitions: 1}
        END
            step here apply "$DIR/drill.yaml" --set drill --prune --adopt --yes --timeout 5
            step is_applied "drill-$1"
        }
        is_applied() {
            same "$({ here topics list; here roles list; } | grep -ow 'drill-[0-9]*' | xargs)" "$1 $1" &&
                here apply "$DIR/drill.yaml" --set drill --prune --check --timeout 5
        }

        prepare() {
            rm -f "$DIR/drill.end"
            step here features upgrade --feature share.version=2
            declare_round 0
            step here configs set --group "$GROUP" errors.deadletterqueue.topic.name=dlq.drill
            for topic in $TOPICS; do
                step here configs set --topic "$topic" apus.table=append apus.table.values=bytes apus.table.lag.ms=2000
            done
            step there mirror create drill --source client.properties --topics drill --groups ''
        }

        # A write that was repeated may be stored twice.
        counts_to() { same "$(records $1 consume -t drill | uniq | xargs)" "$(seq "$2" | xargs)"; }
        is_set_aside() { records here consume --include '__aside\..*' | grep -x "$1"; }
        rounds() {
            round=0
            until [ $round -gt 0 ] && [ -e "$DIR/drill.end" ]; do
                round=$((round + 1))
                step write here $((2 * round - 1))
                step counts_to there $((2 * round - 1))
                step there mirror failover drill
                step write here "stray-$round"
                step write there $((2 * round))
                step here mirror failback drill --source client.properties --timeout 5
                step here mirror reverse drill --source client.properties --timeout 5
                step counts_to here $((2 * round))
                step is_set_aside "stray-$round"
                declare_round $round
            done
        }

        has_all_rows() {
            count=$(records here consume -t "$1" | wc -l)
            [ "$count" -gt 0 ] && same "$(here tables describe -t "$1" | sed -n 's/^Rows: *//p' | tr -d ,)" "$count"
        }
        tables() { for topic in $TOPICS; do step has_all_rows "$topic"; done; }

        # Each rejected job must have a letter. Other jobs get one if faults use up their deliveries.
        has_all_letters() {
            records here consume -t "$1" --property print.partition=true --property print.offset=true \
                --property print.value=false > "$DIR/drill.jobs" || return
            here groups dead-letters --group "$GROUP" --limit 100000 | awk -v topic="$1" -v stride="$STRIDE" '
                !/^Partition:/ { if ($3 == topic) dead["Partition:" $4, "Offset:" $5] = 1; next }
                substr($2, 8) % stride == 0 { if (($1, $2) in dead) found++; else { print "no letter:", $0; missing++ } }
                END { exit missing || !found }' - "$DIR/drill.jobs"
        }
        letters() { for topic in $JOBS; do step has_all_letters "$topic"; done; }
        """#
}
