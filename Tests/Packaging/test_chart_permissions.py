"""What users with few permissions can do and see. No pod runs."""

import re
import subprocess

from cluster import ROOT, wait_until
from hosts import attempt, succeed
from pod_status import PODS, pods, set_ready
from releases import zones


def test_the_digest_of_the_values_does_not_depend_on_passwords(chart, environment):
    def digest(value):
        return re.search(r"--values=(\w+)", succeed("helm", "template", "kafka", *chart, "--set", value, env=environment))[1]

    assert digest("global.password=a") == digest("global.password=b") != digest("image.tag=next")


def test_no_refusal_advises_to_delete_the_present_revision(chart, kubernetes):
    upgrade = ["helm", "upgrade", "--install", "--no-hooks", "kafka", *chart]
    small, large = zones(("a", 100, 3)), zones(("a", 100, 4))
    succeed(*upgrade, *small, "--set", "keeper.enabled=false", env=kubernetes)
    refusal = attempt(*upgrade, *large, env=kubernetes).stderr
    assert "has no guard" in refusal and "kubectl delete" not in refusal
    succeed(*upgrade, *small, env=kubernetes)
    succeed(*re.search("'(kubectl delete .*)'", attempt(*upgrade, *large, env=kubernetes).stderr)[1].split(), env=kubernetes)
    succeed(*upgrade, *large, env=kubernetes)


def test_the_notes_name_permissions_that_are_still_in_force(chart, kubernetes):
    def notes(*values):
        return succeed("helm", "upgrade", "--install", "--no-hooks", "kafka", *chart, *values, env=kubernetes)

    notes("--set", "controllers.replaced=0,allowDowntime=true")
    kept = notes("--reuse-values")
    assert "lets controller 0 start" in kept and "allowDowntime is set" in kept
    assert "WARNING" not in notes("--reset-then-reuse-values", "--set", "controllers.replaced=null,allowDowntime=false")


def test_a_roll_needs_only_to_read_and_to_delete_pods(chart, kubernetes):
    def waiting():
        return [name for name, pod in pods(kubernetes).items() if pod["status"]["phase"] != "Running"]

    for role, verbs, kinds in [("read", "get,list,watch", "pods,statefulsets"), ("delete", "delete", "pods")]:
        succeed("kubectl", "create", "role", role, "--verb", verbs, "--resource", kinds, env=kubernetes)
        succeed("kubectl", "create", "rolebinding", role, "--role", role, "--user", "roller", env=kubernetes)
    values = [*chart, "--set", "keeper.enabled=false,environmentSecret=passwords"]
    succeed("helm", "install", "kafka", *values, env=kubernetes)
    wait_until(lambda: waiting() == PODS, 30, "all pods are created", 0.5)
    for name in PODS:
        set_ready(kubernetes, name)
    succeed("helm", "upgrade", "kafka", *values, "--set", "controllers.resources.requests.cpu=1", env=kubernetes)
    words = [ROOT / "packaging" / "helm" / "roll.sh", "kafka", "--as", "roller"]
    with subprocess.Popen(words, env=kubernetes, stdout=subprocess.PIPE, text=True) as roll:
        try:
            for name in reversed(PODS[3:]):
                assert wait_until(waiting, 30, f"{name} is replaced", 0.5) == [name]
                set_ready(kubernetes, name)
            assert "may lack changes of the Secret passwords" in roll.communicate(timeout=120)[0]
            assert roll.returncode == 0
        finally:
            roll.kill()
