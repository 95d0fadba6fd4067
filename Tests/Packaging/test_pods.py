"""The runner of pods, where a lenient one would hide faults of the chart."""

import sys

import pytest
from hosts import succeed

# Prints the API server's status for a path, with the account in a directory.
REQUEST = """import http.client, ssl, sys
connection = http.client.HTTPSConnection(sys.argv[1], context=ssl.create_default_context(cafile=sys.argv[2] + "/ca.crt"))
connection.request("GET", sys.argv[3], headers={"Authorization": "Bearer " + open(sys.argv[2] + "/token").read()})
print(connection.getresponse().status)"""


def create(release, kind, container, **spec):
    context = {"runAsNonRoot": True, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
               "seccompProfile": {"type": "RuntimeDefault"}}
    template = {"metadata": {"labels": {"app": "sample"}},
                "spec": {"containers": [{"name": "apus", "image": "apus:1", "securityContext": context} | container]} | spec}
    group, extra = ("batch", {"backoffLimit": 0}) if kind == "Job" else ("apps", {"selector": {"matchLabels": {"app": "sample"}}})
    release.submit([{"apiVersion": f"{group}/v1", "kind": kind, "metadata": {"name": "sample"},
                     "spec": {"template": template} | extra}], "create")


@pytest.mark.parametrize("word, succeeds", [("--version", True), ("nonsense", False)])
def test_a_job_waits_for_its_secret_and_ends_as_its_program_does(release, word, succeeds):
    create(release, "Job", {"args": ["$(WORD)"], "envFrom": [{"secretRef": {"name": "words"}}]}, restartPolicy="Never")
    release.wait_for(lambda: "CreateContainerConfigError" in str(release.api.list("pods")), "the pod waits")
    release.secret("words", {"WORD": word})
    assert release.succeeds("Job", "sample") == succeeds


def test_a_crash_fails_the_test(release, tmp_path):
    succeed("cc", "-x", "c", "-o", tmp_path / "trap", "-", input="int main(void) { __builtin_trap(); }")
    release.runner.programs["1"] = tmp_path / "trap"
    create(release, "Job", {}, restartPolicy="Never")
    with pytest.raises(AssertionError, match="has crashed"):
        release.succeeds("Job", "sample")
    release.runner.errors.clear()


def test_a_running_pod_has_current_files_and_the_rights_of_its_account(release):
    def status(resource):
        return int(release.run(*release.runner.command(sys.executable, "-c", REQUEST, release.runner.aliases["kubernetes.default.svc"],
                                                       account, f"/api/v1/namespaces/{release.namespace}/{resource}")))

    release.secret("files", {"key": "first"})
    mounts = [{"name": "files", "mountPath": "/etc/files"}, {"name": "data", "mountPath": "/var/lib/kafka/data"}]
    create(release, "Deployment", {"args": ["server", "--from-environment"], "volumeMounts": mounts,
                                   "readinessProbe": {"exec": {"command": ["apus", "topics", "list", "-b", "127.0.0.1:9092"]}}},
           volumes=[{"name": "files", "secret": {"secretName": "files"}}, {"name": "data", "emptyDir": {}}])
    release.kubectl("rollout", "status", "deployment/sample")
    [pod] = release.runner.pods.values()
    file = pod.folder / "volumes" / "files" / "key"
    assert file.is_symlink() and file.read_text() == "first"
    release.secret("files", {"key": "second"})
    release.wait_for(lambda: file.read_text() == "second", "the file changes")

    [account] = pod.folder.glob("volumes/kube-api-access-*")
    release.kubectl("create", "role", "reader", "--verb=list", "--resource=pods")
    release.kubectl("create", "rolebinding", "reader", "--role=reader", f"--serviceaccount={release.namespace}:default")
    release.wait_for(lambda: status("pods") == 200, "the role applies")
    assert status("secrets") == 403

    release.kubectl("delete", "deployment/sample", "--cascade=foreground")
    assert pod.states["apus"]["state"]["terminated"]["exitCode"] == 0
