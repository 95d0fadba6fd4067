"""`make soak`: runs a cluster with all features while clients come and go, and fails if anything keeps growing."""

import argparse
import csv
import os
import shutil
import signal
import sys
import tempfile
import time
from pathlib import Path

import verdict
from cluster import PROGRAM, ROOT
from crew import Crew
from drills import Drill
from mirrored import MirrorChurn
from mirrors import Mirror
from receivers import running_receivers
from samples import SampledNode, Site, sample
from soaked import running_clusters
from steady import SteadyLoad
from tenants import Tenants
from verdict import Allowance

SAMPLE_SECONDS = 5
TENANT_SECONDS = 5
DRILL_SECONDS = 40
PUSHED_METRICS = "org.apache.kafka.producer.,org.apache.kafka.consumer."
# The rules of about the last six minutes.
LATE_RULES = 30
# The churn begins after this share of the run.
CALM = 0.1
# The noise of a series, by the first word of its measure.
ALLOWANCES = {
    "resident": Allowance(2 << 20, 0.03), "threads": Allowance(2), "descriptors": Allowance(10, 0.05),
    "lines": Allowance(20, 0.05), "directories": Allowance(6, 0.05), "files": Allowance(20, 0.05),
    "objects": Allowance(10, 0.1), "bytes": Allowance(16 << 10, 0.1)}
# These are kept for longer than the run, and no config shortens that. The README says what bounds them.
GROWING_WITH_TIME = ["bytes of __apus_probe", "bytes of __apus_history-0"]
GROWING_WITH_CHURN = ["bytes of __apus_history-1"]
# At each full hour, a broker writes a sealed copy of that hour's usage.
GROWING_WITH_CHURN_AND_HOURS = ["bytes of __apus_history-2"]
RATE_ALLOWANCE = Allowance(64 << 10, 0.25)
# A tenant deletes three subjects. For a day, each leaves a batch in __apus_schemas with the tombstones of its version
# and its schema. These are the bytes, without the name of the subject:
#   61  the header of the batch
#   20  two records: 4 for the timestamp, which is a day before the delete horizon, and 1 for each of six other fields
#    7  the key of the version (see `RegistryRecord`): format, kind, the length of the name, and 4 for the number
#    8  the key of the schema: format, kind, 2 for the context ".", and 4 for the id
#   51  the hashes of the schema, which stay: 10 for the record, a key of 8, and 33 for the format and two hashes
#   20  at most: the entries in the offset index (8) and the time index (12) that a batch gets beside a gap
# The names, such as tenant00000-topic-value, tenant00000-json and tenant00000-protobuf, have 23, 16 and 20 bytes.
TOMBSTONE_BYTES_PER_TENANT = 3 * (61 + 20 + 7 + 8 + 51 + 20) + 23 + 16 + 20
# A drill deletes a table. For a day, that leaves one tombstone in __apus_tables: header, record, key and index entries.
TOMBSTONE_BYTES_PER_DRILL = 61 + 10 + 17 + 20
# There are three replicas. The factors 1.1 and 2 cover the noise of the uncompacted end, but not one more batch
# per tenant, or one commit of 300 bytes per drill.
TOMBSTONE_BYTES_PER_HOUR = {
    "bytes of __apus_schemas": 3 * 1.1 * TOMBSTONE_BYTES_PER_TENANT * 3600 / TENANT_SECONDS,
    "bytes of __apus_tables": 3 * 2 * TOMBSTONE_BYTES_PER_DRILL * 3600 / DRILL_SECONDS}
# These threads start when a pool is busier than ever before, and stay: 112 for the store, and 16 for probes of disks.
THREADS_ON_DEMAND_MAX = 128


def sites_of(cluster, source):
    nodes = [SampledNode(f"node {node}", process.pid, cluster.folder / str(node) / "data", cluster.port + 250 + node)
             for node, process in cluster.processes.items()]
    single = SampledNode("source", source.process.pid, source.folder / "data", source.port + 250)
    return [Site("cluster", nodes, cluster.folder / "store"), Site("source", [single], source.store)]


def watch(sites, seconds, file, begin_churn):
    """Returns the points of each series, and writes them to a CSV file as they come."""
    samples = []
    start = time.monotonic()
    is_calm = True
    with open(file, "w", newline="") as output:
        rows = csv.writer(output)
        rows.writerow(["seconds", "owner", "measure", "value"])
        while (now := time.monotonic() - start) < seconds:
            if is_calm and now >= CALM * seconds:
                is_calm = False
                begin_churn()
            values = sample(sites)
            samples.append((now, values))
            rows.writerows([f"{now:.0f}", *key, value] for key, value in values.items())
            output.flush()
            time.sleep(SAMPLE_SECONDS - (time.monotonic() - start) % SAMPLE_SECONDS)
    keys = {key for _, values in samples for key in values}
    return {key: [(now, values.get(key, 0)) for now, values in samples] for key in keys}


def judge_growth(series, seconds, full_hour):
    """Prints the table, and returns the series that fail."""
    failed = []
    print(f"\n{'series':46}{'compared':24}{'before':>14}{'last third':>14}{'limit':>14}")
    for (owner, measure), points in sorted(series.items()):
        if measure in GROWING_WITH_TIME:
            what, result = "per hour, without churn", verdict.compare_with_calm(points, RATE_ALLOWANCE, CALM * seconds)
        elif measure in GROWING_WITH_CHURN:
            what, result = "per hour, middle third", verdict.compare_rates(points, RATE_ALLOWANCE)
        elif measure in GROWING_WITH_CHURN_AND_HOURS:
            what = "per hour, middle third"
            result = verdict.compare_rates_within_hours(points, RATE_ALLOWANCE, full_hour)
        elif measure in TOMBSTONE_BYTES_PER_HOUR:
            what, result = "per hour, middle third", verdict.compare_with_budget(points, TOMBSTONE_BYTES_PER_HOUR[measure])
        elif measure == "threads on demand":
            what, result = "peak, middle third", verdict.compare_with_limit(points, THREADS_ON_DEMAND_MAX)
        else:
            allowance = ALLOWANCES[measure.split()[0]]
            what, result = "peak, middle third", verdict.compare_peaks(points, allowance)
            if result.passes and not (quartiles := verdict.compare_quartiles(points, allowance)).passes:
                what, result = "quartile, middle third", quartiles
        figures = "".join(f"{figure:14,.0f}" for figure in (result.before, result.after, result.limit))
        print(f"{owner + ': ' + measure:46}{what:24}{figures}{'' if result.passes else '   GROWS'}")
        if not result.passes:
            failed.append(f"{owner}: {measure} grows")
    return failed


def fired_findings(receivers):
    return [finding for path in ("/ops", "/tenants") for finding in receivers.findings(path, state="firing")
            if finding["check"] != "test"]


def judge_findings(fired, breached_rules, deleted_topics):
    """Prints the findings that a busy machine can cause, and returns the false ones."""
    others = [finding for finding in fired if not verdict.is_caused_by_run(finding, breached_rules, deleted_topics)]
    print(f"\nThe run has caused {len(fired) - len(others)} findings.")
    # The names of the rules begin with the numbers of their tenants. An inspection that has stopped fires none of the last.
    late_rules = sorted(breached_rules)[-LATE_RULES:]
    has_alerts = any(finding["rule"] in late_rules for finding in fired)
    failed = [] if has_alerts else ["no rule has fired for the lags that the last tenants have left"]
    for finding in others:
        text = "{since} {severity} {check} of {subject}: {value}. {cause}".format_map(finding)
        if verdict.is_due_to_busy_machine(finding):
            print(f"A busy machine can cause this finding: {text}")
        else:
            failed.append(f"false finding: {text}")
    return failed


def run(folder, seconds, file):
    """Returns what has failed."""
    writers, readers = Crew(), Crew()
    with running_receivers() as receivers, running_clusters(str(PROGRAM), folder, receivers) as (cluster, source):
        cluster.shell.run("configs set --client-metrics all interval.ms=2s", f"metrics={PUSHED_METRICS}")
        lasting = Mirror(source, cluster.as_target)
        lasting.create()
        steady = SteadyLoad(cluster, source, lasting, writers, readers)
        tenants = Tenants(cluster, receivers, writers)
        mirrors = MirrorChurn(cluster, source, lasting, writers)

        def drill(number):
            Drill(cluster, source, number).run()
            writers.count("drills")

        def begin_churn():
            writers.launch("drill", DRILL_SECONDS, drill)
            writers.launch("tenant", TENANT_SECONDS, tenants.live)
            writers.launch("mirrored topic", 20, mirrors.pass_topic)
            writers.launch("mirror", 30, mirrors.pass_mirror)

        try:
            steady.start()
            full_hour = -time.time() % 3600
            seconds = verdict.length_of_run(seconds, full_hour)
            print(f"The run takes {seconds / 60:.0f} minutes.", flush=True)
            series = watch(sites_of(cluster, source.node), seconds, file, begin_churn)
            writers.stop()
            steady.end()
            # The shutdown causes findings too.
            fired = fired_findings(receivers)
        finally:
            # After an interruption, the threads are not worth the wait.
            writers.stopping.set()
            readers.stopping.set()
    failed = judge_growth(series, seconds, full_hour)
    failed += judge_findings(fired, tenants.breached_rules, mirrors.deleted_at_source)
    print("Done: " + ", ".join(f"{count} {what}" for what, count in sorted(writers.done.items())) + ".")
    return writers.problems + readers.problems + failed


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=int, default=60, help="below 30, series may not have reached their level")
    options = parser.parse_args()
    if options.minutes < 3:
        parser.error("--minutes must be at least 3")
    file = ROOT / ".local" / "soak" / f"{time.strftime('%Y-%m-%d-%H%M')}-{os.getpid()}.csv"
    file.parent.mkdir(parents=True, exist_ok=True)
    folder = Path(tempfile.mkdtemp(prefix="apus-soak-"))
    print(f"The clusters are in {folder}, and the samples go to {file}.", flush=True)
    failed = run(folder, 60 * options.minutes, file)
    if failed:
        print(f"\nFAILED; the logs of the nodes are in {folder}", *failed, sep="\n")
        return 1
    shutil.rmtree(folder)
    print("\npassed")
    return 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, signal.default_int_handler)
    sys.exit(main())
