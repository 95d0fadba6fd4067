"""What the groups of a login cost a produce request."""

import base64
import json
import struct
import subprocess
import time
from functools import partial

from . import traffic, wire
from .cluster import NODES, Cluster, cpu_seconds
from .http_records import Say
from .plan import Plan
from .schemas import Make, alternate
from .security import Connection

TOPIC = "guarded"
GROUPS = [f"{number:036}" for number in range(200)]
#: The pairs of periods, and the requests in a period.
PAIRS = {"quick": 2, "short": 15, "full": 40}
REQUESTS = 5000
OAUTH = "org.apache.kafka.common.security.oauthbearer"


def start(cluster: Cluster) -> None:
    """Starts nodes with ACLs, and with a listener for unsigned tokens."""
    cluster.format()
    for node in range(NODES):
        listeners = (f"PLAINTEXT://127.0.0.1:{cluster.ports[node]},INTERNAL://127.0.0.1:{cluster.internal[node]},"
                     f"LOGINS://127.0.0.1:{cluster.logins[node]}")
        with (cluster.directory / str(node) / "server.properties").open("a") as file:
            file.write(f"""\
listeners={listeners},CONTROLLER://127.0.0.1:{cluster.controller[node]}
advertised.listeners={listeners}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGINS:SASL_PLAINTEXT
sasl.enabled.mechanisms=OAUTHBEARER
listener.name.logins.oauthbearer.sasl.jaas.config={OAUTH}.OAuthBearerLoginModule required;
listener.name.logins.oauthbearer.sasl.server.callback.handler.class=\
{OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler
apus.sasl.oauthbearer.groups.claim.name=groups
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
""")
    cluster.start()


def cost(cluster: Cluster, leader: int, user: str, groups: list[str]) -> float:
    """CPU microseconds of the leader for a request with one small record, on a new connection."""
    parts = [{"alg": "none"}, {"sub": user, "exp": time.time() + 3600, "groups": groups}]
    token = b"".join(base64.urlsafe_b64encode(json.dumps(part).encode()).rstrip(b"=") + b"." for part in parts)
    login = b"n,,\x01auth=Bearer " + token + b"\x01\x01"
    request = wire.produce(TOPIC, 0, wire.record_batch([bytes(100)]))
    room = memoryview(bytearray(4096))
    with Connection(cluster.logins[leader], tls=False) as connection:
        connection.ask(17, 1, wire.text("OAUTHBEARER"), room)
        connection.ask(36, 1, struct.pack(">i", len(login)) + login, room)
        before = cpu_seconds(cluster.processes[leader])
        for _ in range(REQUESTS):
            connection.socket.sendall(request)
            connection.receive(room)
            if error := wire.produce_error(room, TOPIC):
                raise RuntimeError(f"a produce request of {user} failed with the error code {error}")
        return float(cpu_seconds(cluster.processes[leader]) - before) / REQUESTS * 1e6


def many_groups(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    with make() as cluster:
        start(cluster)
        traffic.create_topic(cluster, "started", 1)
        readers = " ".join(f"--allow-principal Group:{group}" for group in GROUPS)
        for line in [f"acls add --topic {TOPIC} --operation read {readers}", f"roles add writers Group:{GROUPS[-1]}",
                     f"acls add --topic {TOPIC} --operation write --allow-principal User:alone --allow-principal Role:writers"]:
            subprocess.run([*cluster.program, *line.split(), "-b", cluster.bootstrap], check=True, stdout=subprocess.DEVNULL)
        # Replication would hide the cost. A leader that knows the topic also knows the ACLs.
        traffic.create_topic(cluster, TOPIC, 1, replicas=1)
        traffic.produce_volume(cluster, TOPIC, 0.02, 1)
        leader = cluster.ports.index(wire.leaders(cluster, TOPIC)[0][1])
        alone, member = alternate(PAIRS[plan.size], partial(cost, cluster, leader, "alone", []),
                                  partial(cost, cluster, leader, "member", GROUPS))
    say(f"{kind}: a produce request takes {alone:.1f} CPU us without groups, and {member:.1f} with {len(GROUPS)}")
    return {"login-groups": member / alone}


MEASUREMENTS = {"login-groups": many_groups}
