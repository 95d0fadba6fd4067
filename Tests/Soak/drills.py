"""Job queues that `apus apply` creates and prunes. Each goes to the other site and back, with its table and its letters."""

import base64
import json
from pathlib import Path

from cluster import wait_until
from confluent_kafka import AcknowledgeType, ShareConsumer
from managed import Client
from mirrors import Mirror
from records import produce
from soaked import KINDS, TABLE


class Drill:
    """All its names begin with `name`, which is also its user, its password, its role, its set and its mirror."""

    def __init__(self, cluster, source, number):
        self.name = name = f"drill{number:05}"
        self._cluster, self._source, self._shell = cluster, source, cluster.shell
        self._kind = list(KINDS)[number % 3]
        self._jobs, self._notes, self._letters, self._group = f"{name}-jobs", f"{name}-notes", f"dlq.{name}", f"{name}.workers"
        self._file = cluster.folder / f"{name}.yaml"
        self._client = cluster.settings(name, "SCRAM-SHA-256", name, tls=True)

    def run(self):
        self._apply([f"User:{self.name}"])
        self._cluster.await_topic(self._jobs)
        self._fail_job()
        self._turn()
        self._shell.run(f"groups redrive --group {self._group} --all")
        jobs = self._shell.run(f"consume -t {self._jobs} --from-beginning --exit-at-end").stdout.split()
        assert jobs == ["good", "bad", "remote", "bad"], jobs
        wait_until(lambda: self._cluster.table_has(self._jobs, len(jobs)), 30, f"the table has {self._jobs}", 2)
        self._apply(["User:successor"])
        own = Client(self._cluster, self.name, 0, self.name)
        wait_until(lambda: own.request("GET", "records", topic=self._jobs)[0] == 403, 20, "the former member is denied", 1)
        self._clear()

    def _apply(self, members):
        """The user has its rights only through the role."""
        name = self.name
        password = self._file.with_suffix(".password")
        password.write_text(name)
        topic = {"kind": "Topic", "partitions": 1}
        # The records must outlive the drill.
        kept = {"retention.ms": "-1"}
        self._file.write_text(json.dumps([
            {"kind": "User", "name": name, "password": {"file": password.name}},
            {"kind": "Role", "name": name, "members": members, "preset": "developer", "prefix": name},
            {"kind": "ACL", "principal": f"Role:{name}", "resource": "topic", "name": self._letters, "operations": ["write"]},
            topic | {"name": self._letters, "config": kept | {"errors.deadletterqueue.group.enable": "true"}},
            topic | {"name": self._notes, "config": kept},
            topic | {"name": self._jobs, "config": kept | KINDS[self._kind] | TABLE | {"apus.table": "append"}}]))
        self._shell.run(f"apply --set {name} --yes", self._file)
        wait_until(lambda: self._shell.run(f"apply --set {name} --check", self._file, code=None).returncode == 0, 20,
                   f"the cluster matches {self._file}", 1)

    def _fail_job(self):
        self._shell.run(f"configs set --group {self._group} errors.deadletterqueue.topic.name={self._letters}")
        produce(self._client, self._jobs, [b"good", b"bad"])
        self._shell.run(f"groups reset-offsets -g {self._group} -t {self._jobs} --share --to-earliest --execute")
        api = Client(self._cluster)
        with ShareConsumer(self._client | {"group.id": self._group, "share.acknowledgement.mode": "explicit"}) as worker:
            def has_letter():
                for job in worker.poll(0.5):
                    worker.acknowledge(job, AcknowledgeType.REJECT if job.value() == b"bad" else AcknowledgeType.ACCEPT)
                return api.get("records", topic=self._letters)["records"]

            worker.subscribe([self._jobs])
            wait_until(has_letter, 30, f"{self._letters} has a letter")

    def _turn(self):
        """Only the notes diverge, because a table would rightly report the cut as a loss."""
        login = Path(self._cluster.admin_file).read_text().splitlines()
        away = Mirror(None, self._source, f"bootstrap.servers={self._cluster.tls}", *login, name=self.name)
        back = Mirror(self._source, self._cluster.as_target, name=self.name)
        away.create()
        wait_until(lambda: self._source.offsets(self._jobs) == [2], 20, f"{self._jobs} is copied", 0.5)
        away.run("failover")
        self._source.write(self._jobs, [b"remote"])
        produce(self._client, self._notes, [b"stray"])
        back.turn("failback")
        back.turn("reverse")
        [aside] = [topic for topic in self._shell.run("mirror export").stdout.split() if topic.endswith(self._notes)]
        assert base64.b64decode(json.loads(self._shell.run("mirror export", aside).stdout)["value"]) == b"stray"
        assert self._shell.run(f"consume -t {self._notes} --from-beginning --exit-at-end").stdout == ""
        self._shell.run("topics delete --topic", aside)
        away.run("failover")
        for mirror in (away, back):
            mirror.run("delete")
            mirror.file.unlink()
        for topic in (self._jobs, self._notes):
            self._source.shell.run("topics delete --topic", topic)

    def _clear(self):
        for group in (self._group, f"{self._group}.apus-redrive"):
            Client(self._cluster)("DELETE", "group", id=group)
        self._shell.run(f"configs delete --group {self._group} errors.deadletterqueue.topic.name")
        self._file.write_text("")
        self._shell.run(f"apply --set {self.name} --prune-all --yes", self._file)
        wait_until(lambda: not any(self.name in self._shell.run(f"{kind} list").stdout for kind in ("topics", "roles", "users")),
                   20, f"{self.name} is pruned", 1)
