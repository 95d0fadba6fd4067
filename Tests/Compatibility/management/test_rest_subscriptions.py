"""The subscriptions of REST Proxy v2 are limited, because members work between the requests of their owner."""

import pytest
from cluster import wait_until
from records_api import NAMES, call, started
from secured import SecuredCluster

pytestmark = pytest.mark.http


@pytest.fixture(scope="module")
def cluster(apus, request):
    with started(SecuredCluster, apus, request, "SASL_PLAINTEXT", []) as cluster:
        yield cluster


def instance(cluster, user, group):
    status, created = call(cluster, "POST", f"/consumers/{group}", {}, user=user)
    assert status == 200, created
    return f"/consumers/{group}/instances/{created['instance_id']}"


def subscribe(cluster, user, path, topics):
    return call(cluster, "POST", f"{path}/subscription", {"topics": topics}, user=user)[0]


def test_an_account_subscribes_within_its_share(cluster):
    topics = [f"{index:0240}" for index in range(1000)]
    *paths, last = (instance(cluster, "alice", next(NAMES)) for _ in range(16))
    assert {subscribe(cluster, "alice", path, topics) for path in paths} == {204}
    assert subscribe(cluster, "alice", last, ["small"]) == 204
    assert subscribe(cluster, "alice", last, topics) == 429
    assert call(cluster, "GET", f"{last}/records", user="alice", timeout=0)[0] == 200
    assert call(cluster, "GET", f"{last}/subscription", user="alice")[1] == {"topics": ["small"]}

    other = instance(cluster, "admin", next(NAMES))
    assert subscribe(cluster, "admin", other, topics) == 204
    assert call(cluster, "DELETE", other, user="admin")[0] == 204

    for freed, grown in (f"{paths[0]}/subscription", last), (last, paths[0]):
        assert call(cluster, "DELETE", freed, user="alice")[0] == 204
        assert subscribe(cluster, "alice", grown, topics) == 204


def test_a_leader_refuses_a_group_with_too_many_topics(cluster):
    group = next(NAMES)
    paths = [instance(cluster, "admin", group) for _ in range(11)]
    for number, path in enumerate(paths):
        assert subscribe(cluster, "admin", path, [f"t{number}.{index}" for index in range(1000)]) == 204

    def fetched():
        return str([call(cluster, "GET", f"{path}/records", user="admin", timeout=0) for path in paths])

    wait_until(lambda: "more than 10000 topics" in fetched(), 30, "the leader tells the limit", pause=0.3)

    def members():
        return call(cluster, "GET", "/apus/v1/group", id=group)[1]["members"]

    # The leader's session would expire after 45 s.
    wait_until(lambda: len(members()) == 10, 8, "the leader has left")
    for path in paths:
        call(cluster, "DELETE", path, user="admin")
