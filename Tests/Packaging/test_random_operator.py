"""OPERATOR_SEEDS has the seeds, separated by spaces."""

import os

import pytest
from random_operator import Invariants, RandomOperator
from releases import SMALL


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("tool", ["helm", "render"])
@pytest.mark.parametrize("seed", os.environ.get("OPERATOR_SEEDS", "1").split())
def test_no_step_removes_replicas_or_stops_two_nodes(release, tool, seed):
    RandomOperator(release, tool, f"{tool} {seed}").run()


@pytest.mark.parametrize("tool", ["helm", "render"])
def test_it_finds_that_a_release_without_the_guard_removes_brokers(release, tool):
    release.required = ["--set", "keeper.enabled=false", *release.required]
    with pytest.raises(AssertionError, match="brokers with replicas were removed"):
        RandomOperator(release, tool, 2).run(["grow", "go_back", "shrink"] * 3)


def test_it_finds_that_a_drain_without_the_budget_stops_two_nodes(release):
    invariants = Invariants(release)
    release.install(*SMALL)
    release.kubectl("delete", "poddisruptionbudget", "kafka-nodes")
    release.wait_until_ready()
    release.runner.held = set(release.nodes())
    for name in sorted(release.runner.held):
        invariants.check_nodes()
        release.wait_for(lambda name=name: release.evict(name), f"{name} is evicted")
    release.wait_for(lambda: invariants.overlaps, "it sees both")
    with pytest.raises(AssertionError, match=r"stopped at once: \[\[0, 100\]\]"):
        invariants.check_nodes()
