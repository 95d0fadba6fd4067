"""Consumer groups: the cost of commits and idle members, rebalances, and the loss of a coordinator."""

import random
import resource
import statistics
import struct
import threading
import time

from confluent_kafka import Consumer

from . import failover, traffic
from .floor import Floor
from .swarm import OFFSET_FETCH, Committer, Member, Swarm, commit_body, text
from .warm_up import warmed


def started(make, extra=""):
    cluster = make(extra=extra)
    cluster.format()
    cluster.start()
    return cluster


def commits(cluster, plan, say):
    """Each of 100 clients commits one offset for its own group, again and again."""
    clients, warm_up, count = 100, plan.commit_warm_up, plan.commits
    traffic.create_topic(cluster, "commits", 1)
    swarm = Swarm()
    ports = {index: swarm.await_coordinator(cluster.ports, f"commits-{index}") for index in range(clients)}

    def run(each):
        committers = [
            Committer(swarm, ports[index], [commit_body(f"commits-{index}", "commits", [0], offset)
                                            for offset in range(each)], "commits") for index in range(clients)]
        begin = time.monotonic()
        swarm.run(lambda: all(committer.is_done for committer in committers), 600)
        for committer in committers:
            committer.link.close()
        return clients * each / (time.monotonic() - begin)

    run(warm_up)
    before = cluster.cpu_seconds()
    rate = run(count)
    cost = (cluster.cpu_seconds() - before) / (clients * count) * 1e6
    swarm.close()
    say(f"{cost:.1f} us of CPU for a commit at {rate:.0f} commits/s")
    return {"commit-cpu": cost}


def idle_groups(cluster, plan, say):
    """1,000 groups of 10 members that only send heartbeats, every 3 seconds, each on its own connection."""
    groups, seconds = plan.idle_groups, plan.group_seconds
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    swarm = Swarm()
    members = []
    for index in range(groups):
        port = swarm.await_coordinator(cluster.ports, f"idle-{index}")
        members += [Member(swarm, port, f"idle-{index}") for _ in range(10)]
    for member in members:
        # Heartbeats are spread over the whole interval.
        swarm.after(random.uniform(0, 3), member.join)
    swarm.run(lambda: all(member.assigned_at for member in members), 120, "all members have an assignment")
    share = idle_share(swarm, cluster, seconds)
    # The sessions must not expire during the next measurement.
    time.sleep(members[0].session)
    say(f"{groups} idle groups of 10 members cost {share:.1f} % of a core")
    if cluster.name != "apus":
        return {"groups-idle": share}
    floor = idle_floor(len(members), seconds)
    return {"groups-idle": share, "groups-floor": floor, "groups-idle-ratio": share / floor}


def idle_floor(members, seconds):
    with Floor(3) as floor:
        swarm = Swarm()
        for member in [Member(swarm, floor.ports[index % 3], "idle") for index in range(members)]:
            swarm.after(random.uniform(0, 3), member.beat)
        return idle_share(swarm, floor, seconds)


def idle_share(swarm, servers, seconds):
    """The CPU time of the servers in percent of a core. Closes the swarm."""
    swarm.run_for(5)
    before, begin = servers.cpu_seconds(), time.monotonic()
    swarm.run_for(seconds)
    share = (servers.cpu_seconds() - before) / (time.monotonic() - begin) * 100
    swarm.close()
    return share


def join(cluster, plan, say):
    """100 members join a new group. Measured from the end of the join phase to the last assignment."""
    times = []
    for attempt in range(plan.joins):
        swarm = Swarm()
        port = swarm.await_coordinator(cluster.ports, f"join-{attempt}")
        members = [Member(swarm, port, f"join-{attempt}") for _ in range(100)]
        for member in members:
            member.join()
        swarm.run(lambda: all(member.assigned_at for member in members), 120, "all members have an assignment")
        times.append(max(m.assigned_at for m in members) - min(m.joined_at for m in members))
        swarm.close()
    # The sessions must not expire during the next measurement.
    time.sleep(members[0].session)
    say("100 members have their assignment after " + " ".join(f"{each * 1000:.0f}" for each in times) + " ms")
    return {"join": max(times)}


def offsets_load(make, kind, plan, say):
    """The coordinator of 10,000 groups with 100 offsets each is killed. Measured from the moment when another broker leads
    its partition to the first response with an offset."""
    groups = plan.loaded_groups
    with warmed(make, plan, "offsets.topic.num.partitions=1\n") as cluster:
        traffic.create_topic(cluster, "loaded", 100)
        swarm = Swarm()
        port = swarm.await_coordinator(cluster.ports, "load-0")
        bodies = [commit_body(f"load-{index}", "loaded", range(100), index) for index in range(groups)]
        committers = [Committer(swarm, port, bodies[first::20], "loaded") for first in range(20)]
        swarm.run(lambda: all(committer.is_done for committer in committers), 600, "all offsets are committed")
        cluster.kill(cluster.ports.index(port))
        rest = [other for other in cluster.ports if other != port]
        question = text(f"load-{groups - 1}") + struct.pack(">i", 1) + text("loaded") + struct.pack(">ii", 1, 0)
        successor = port
        while successor == port:
            successor = swarm.await_coordinator(rest, "load-0")
        begin = time.monotonic()
        while True:
            reply = swarm.ask(successor, OFFSET_FETCH, 3, question)
            # Throttle time, one topic with its name, one partition: index and offset.
            if reply and len(reply) >= 32 and struct.unpack_from(">q", reply, 4 + 4 + 8 + 4 + 4)[0] == groups - 1:
                break
            if time.monotonic() > begin + 120:
                raise RuntimeError(f"{kind}: the offsets are not loaded")
            time.sleep(0.01)
        taken = time.monotonic() - begin
        swarm.close()
    say(f"{kind}: {groups * 100} offsets loaded in {taken:.2f} s")
    return {"offsets-load": taken}


class ReadingMember(threading.Thread):
    """A consumer of a group that notes when it gets records of each partition, and how often partitions are assigned."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.times = [[] for _ in range(failover.PARTITIONS)]
        self.assignments, self.must_end = 0, threading.Event()
        self.consumer = Consumer({
            "bootstrap.servers": cluster.bootstrap, "group.id": "readers", "auto.offset.reset": "earliest",
            "auto.commit.interval.ms": 500, "fetch.wait.max.ms": 100, "reconnect.backoff.ms": 50,
            "reconnect.backoff.max.ms": 1000, "log_level": 0})
        self.consumer.subscribe([failover.TOPIC], on_assign=self._assigned)

    def _assigned(self, _, partitions):
        self.assignments += 1

    def run(self):
        while not self.must_end.is_set():
            message = self.consumer.poll(0.05)
            if message is not None and message.error() is None:
                self.times[message.partition()].append(time.monotonic())
        self.consumer.close()


def coordinator(cluster, plan, say):
    """The coordinator of a group with three members is killed while they read what three producers write."""
    kills, observe = plan.coordinator_kills[cluster.name], {"apus": 2, "kafka": 20}[cluster.name]
    traffic.create_topic(cluster, failover.TOPIC, failover.PARTITIONS)
    producer = failover.SteadyProducer(cluster, 0)
    members = [ReadingMember(cluster) for _ in range(3)]
    for thread in [producer, *members]:
        thread.start()
    swarm, pauses = Swarm(), []
    end = time.monotonic() + 60
    while not all(member.assignments for member in members) and time.monotonic() < end:
        time.sleep(0.1)
    time.sleep(3)
    before = sum(member.assignments for member in members)
    for _ in range(kills):
        node = cluster.ports.index(swarm.await_coordinator(cluster.ports, "readers"))
        begin = time.monotonic()
        cluster.kill(node)
        time.sleep(observe)
        pauses.append(longest_gap(members, begin, time.monotonic()))
        cluster.launch(node)
        traffic.await_full(cluster, [failover.TOPIC, "__consumer_offsets"])
        time.sleep(1.5)
    rebalances = sum(member.assignments for member in members) - before
    for thread in [producer, *members]:
        thread.must_end.set()
    for thread in [producer, *members]:
        thread.join(70)
    swarm.close()
    say("a killed coordinator pauses its group for " + " ".join(f"{each * 1000:.0f}" for each in pauses)
        + f" ms, {rebalances} assignments")
    return {"group-pause": statistics.median(pauses) * 1000, "group-rebalances": rebalances}


def longest_gap(members, begin, end):
    """The longest time in which the group got no record of some partition."""
    longest = 0
    for partition in range(failover.PARTITIONS):
        times = sorted(each for member in members for each in list(member.times[partition]) if begin - 1 <= each <= end)
        for first, second in zip([*times[:1], *times], [*times, end]):
            if second >= begin:
                longest = max(longest, second - first)
    return longest


SERIES = [({"commits"}, commits), ({"groups-idle"}, idle_groups), ({"join"}, join), ({"coordinator"}, coordinator)]
MEASUREMENTS = {"offsets-load": offsets_load}
