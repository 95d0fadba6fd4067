"""What an account does uses up, silences or alarms only what is its own."""

import re

import pytest
from cluster import wait_until
from managed import Client, managed_cluster


@pytest.fixture(scope="module")
def shared(apus, request):
    with managed_cluster(apus, request, ["apus.inspection.interval.ms=1000"]) as cluster:
        wait_until(lambda: Client(cluster).request("GET", "findings")[0] == 200, 20, "the inspector runs")
        yield cluster


def test_changes_of_rules_silences_and_notes_are_audited(shared):
    def changes():
        log = (shared.folder / "0" / "server.log").read_text().replace('"', "")
        return re.findall(r"principal=User:(\w+) \S+ api=([a-z]\w+) resources=(\S+) outcome=(\w+)", log)

    admin, alice = Client(shared), Client(shared, "alice")
    admin("POST", "acls", {"acls": [{"principal": "User:alice", "operation": "READ", "resource_type": "GROUP", "resource_name": "g"}]})
    admin("POST", "alerts/rules", {"name": "r", "group": "g", "measure": "stalled"})
    silence = admin("POST", "alerts/silences", {"rule": "r", "duration_seconds": 600})["id"]
    assert alice.request("DELETE", "alerts/rules", name="r")[0] == 403
    admin("DELETE", "alerts/silences", id=silence)
    admin("POST", "topics", {"name": "t"})
    admin("PUT", "topics/t/note", {"remark": "ours"})
    wait_until(lambda: len(changes()) >= 5, 10, "the changes are logged")
    assert changes() == [
        ("admin", "createAlertRule", "alert-rule:r", "succeeded"),
        ("admin", "createSilence", f"silence:{silence},alert-rule:r", "succeeded"),
        ("alice", "deleteAlertRule", "alert-rule:r", "403"),
        ("admin", "deleteSilence", f"silence:{silence},alert-rule:r", "succeeded"),
        ("admin", "setTopicNote", "topic:t", "succeeded")]
