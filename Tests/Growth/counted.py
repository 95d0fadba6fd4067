"""Nodes and commands whose allocations are counted, and the calls that the rows of `budgets.txt` make."""

import base64
import contextlib
import http.client
import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import call_counts
from cluster import PROGRAM, wait_until
from messages import Connection
from proc_files import cpu_seconds
from rows import full_path
from secured import AUTHORIZER, PLAIN, SECRETS, jaas
from share_groups import REJECT, Session, topic_id
from wire import lead_or_none

# The ports of a node, after its first.
CONTROLLER, LOGINS, MANAGEMENT, MONITORING = 1, 2, 3, 4
# The first ports, after that of the cluster. `second` is a broker of the cluster of `main`, and the others have their own.
NODES = {"main": 0, "second": 10, "copy": 20, "restored": 0}
WORKER = 30
# A cluster rests if it allocates less than this during a pause.
PAUSE, IDLE_ALLOCATIONS = 0.02, 300


@dataclass
class Cost:
    allocations: int = 0
    cpu_seconds: float = 0


class CountedCluster:
    def __init__(self, folder: Path, port: int) -> None:
        self.folder = folder
        self.port = port
        self.nodes: dict[str, subprocess.Popen[bytes]] = {}
        # What the commands that have ended have cost.
        self.ended = Cost()
        self.pause = PAUSE
        for name in ("counts", "sources", "store"):
            (folder / name).mkdir()
        (folder / "admin.properties").write_text(
            f"bootstrap.servers=127.0.0.1:{port + LOGINS}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
            f"sasl.jaas.config={jaas(PLAIN, username='admin', password=SECRETS['admin'])}\n")
        for name, offset in NODES.items():
            (folder / f"{name}.properties").write_text("\n".join(self.configs(name)) + "\n")
            (folder / "sources" / f"{name}.properties").write_text(f"bootstrap.servers=127.0.0.1:{port + offset}\n")
        inherited = {name: value for name, value in os.environ.items() if name != "APUS_CONTEXT"}
        self.variables = inherited | call_counts.environment(folder / "counts") | {
            "APUS_BOOTSTRAP_SERVER": f"127.0.0.1:{port}", "XDG_CONFIG_HOME": str(folder)}

    def configs(self, name: str) -> list[str]:
        port, data = self.port + NODES[name], self.folder / name
        listeners = f"listeners=PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{port + LOGINS}"
        if name == "second":
            own = ["process.roles=broker", "node.id=2", "broker.rack=b", listeners,
                   f"controller.quorum.voters=1@127.0.0.1:{self.port + CONTROLLER}"]
        else:
            own = ["process.roles=broker,controller", "node.id=1", "broker.rack=a",
                   f"{listeners},CONTROLLER://127.0.0.1:{port + CONTROLLER}",
                   f"controller.quorum.voters=1@127.0.0.1:{port + CONTROLLER}"]
        internal = ["offsets.topic", "transaction.state.log", "share.coordinator.state.topic"]
        worker = f"http://127.0.0.1:{self.port + WORKER}"
        return [
            *own, "controller.listener.names=CONTROLLER", f"log.dirs={data}/a,{data}/b", f"metadata.log.dir={data}/metadata",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
            f"apus.management.listeners=SASL_PLAINTEXT://127.0.0.1:{port + MANAGEMENT}",
            f"apus.http.listener=127.0.0.1:{port + MONITORING}", "sasl.enabled.mechanisms=PLAIN",
            f"listener.name.sasl_plaintext.plain.sasl.jaas.config={jaas(PLAIN, user_admin=SECRETS['admin'])}",
            AUTHORIZER, "super.users=User:admin;User:ANONYMOUS", "delegation.token.secret.key=t0ken-s3cret",
            *(f"{topic}.{config}=1" for topic in internal for config in ("replication.factor", "num.partitions")),
            "transaction.state.log.min.isr=1", "share.coordinator.state.topic.min.isr=1", "group.initial.rebalance.delay.ms=0",
            "apus.inspection.interval.ms=600000", "default.replication.factor=1", "apus.schema.registry.enable=true",
            f"apus.mirror.credentials.dir={self.folder}/sources",
            f"apus.alert.allowed.urls={worker}", f"apus.connect.allowed.urls={worker}",
            *([] if name == "copy" else [f"apus.cloud.store={self.folder}/store"]),
        ]

    def close(self) -> None:
        for node in self.nodes.values():
            node.kill()
            node.wait()

    def allocations(self, pid: int) -> int:
        return call_counts.read(self.folder / "counts", pid)["allocations"]

    def total(self) -> Cost:
        pids = [node.pid for node in self.nodes.values()]
        return Cost(self.ended.allocations + sum(map(self.allocations, pids)),
                    self.ended.cpu_seconds + sum(map(cpu_seconds, pids)))

    def settle(self) -> None:
        """Waits until the nodes have done the work that a change has left, or have shown that they never rest."""
        for _ in range(100):
            before = self.total().allocations
            time.sleep(self.pause)
            if self.total().allocations < before + IDLE_ALLOCATIONS:
                return

    @contextlib.contextmanager
    def measured(self) -> Iterator[Cost]:
        """Yields a cost, which has the figures of all processes when the block ends."""
        cost, before = Cost(), self.total()
        yield cost
        self.settle()
        after = self.total()
        cost.allocations = after.allocations - before.allocations
        cost.cpu_seconds = after.cpu_seconds - before.cpu_seconds

    def call(self, text: str) -> tuple[bool, str]:
        """Whether a call succeeds, and its output."""
        match text.split(" ", 2):
            case ["apus", "server", name]:
                return self.start(name)
            case ["apus", *_]:
                return self.command(text)
            case ["stop", name]:
                self.nodes[name].terminate()
                return self.wait(self.nodes.pop(name)) == 0, ""
            case ["rest", seconds]:
                time.sleep(int(seconds))
                return True, ""
            case ["erase", name]:
                shutil.rmtree(self.folder / name)
                return True, ""
            case ["reject", name, count]:
                return self.reject(name, int(count))
            case ["kafka", name, rest]:
                version, fields = rest.split(" ", 1)
                with Connection(self.port) as connection:
                    response = json.dumps(connection.ask(name, int(version), **json.loads(fields)), default=str)
                return not re.search(r'"ErrorCode": [^0]', response), response
            case [method, target, *body]:
                return self.request(method, target, "".join(body))
        raise ValueError(f"not a call: {text}")

    def start(self, name: str) -> tuple[bool, str]:
        with (self.folder / f"{name}.log").open("ab") as log:
            self.nodes[name] = subprocess.Popen([PROGRAM, "server", f"{name}.properties"], cwd=self.folder, env=self.variables,
                                                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(lambda: lead_or_none(self.port + NODES[name]), 20, f"{name} serves; see {self.folder}", pause=0.1)
        return True, ""

    def wait(self, process: subprocess.Popen[bytes]) -> int:
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        self.ended.allocations += self.allocations(process.pid)
        self.ended.cpu_seconds += usage.ru_utime + usage.ru_stime
        return process.returncode

    def command(self, text: str) -> tuple[bool, str]:
        line, _, given = text.partition(" < ")
        words = [one for word in shlex.split(line)[1:] for one in (self.folder.glob(word) if "/*" in word else [word])]
        (self.folder / "input").write_text(given)
        with (self.folder / "input").open() as source, tempfile.TemporaryFile("w+", errors="replace") as output:
            status = self.wait(subprocess.Popen([PROGRAM, *words], cwd=self.folder, env=self.variables, stdin=source,
                                                stdout=output, stderr=output))
            output.seek(0)
            return status == 0, output.read()

    def reject(self, name: str, count: int) -> tuple[bool, str]:
        """Makes dead letters of the jobs that the share group `name` has in the topic with that name."""
        with Connection(self.port) as connection:
            connection.ask("ShareGroupHeartbeat", 1, GroupId=name, MemberId="m", SubscribedTopicNames=[name])
        session = Session(self.port, name, topic_id(self, name), "m")
        with session.connection:
            errors, jobs = session.fetch(count, is_exact=True, wait=200)
            if jobs:
                errors, _ = session.ask("ShareAcknowledge", [(min(jobs), max(jobs), [REJECT])])
        return count - 1 in jobs and not errors, f"errors {errors}, {len(jobs)} jobs"

    def request(self, method: str, target: str, body: str) -> tuple[bool, str]:
        path = full_path(target)
        port = self.port + NODES["copy" if target.startswith("copy:") else "main"] + (MONITORING if path == "/metrics" else MANAGEMENT)
        login = base64.b64encode(f"admin:{SECRETS['admin']}".encode()).decode()
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=120)) as connection:
            connection.request(method, path, body or None, {"Authorization": f"Basic {login}", "Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status < 300, response.read().decode()
