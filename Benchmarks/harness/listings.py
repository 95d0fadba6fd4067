"""What the lists of the management API cost while one node holds few and many topics and groups."""

import base64
import http.client
import json
import statistics
import struct
import subprocess
import time
from collections.abc import Callable
from contextlib import closing

from .changes import USERS, prepared, settled_cpu
from .cluster import PLAIN, Cluster
from .plan import Plan

#: The topics and the groups of the small cluster, and the length of a page.
FEW = 100
METADATA = 3


def median_seconds(request: Callable[[], bytes], count: int) -> float:
    """The time until the last byte of a response."""
    times = []
    for _ in range(count):
        begin = time.perf_counter()
        request()
        times.append(time.perf_counter() - begin)
    return statistics.median(times)


def plan_seconds(cluster: Cluster, count: int) -> float:
    """The time of `apus apply --check` for a file that changes a config of the first `count` topics."""
    file = cluster.directory / "topics.yaml"
    file.write_text("".join(f"---\nkind: Topic\nname: topic.{each:06}\nconfig: {{retention.ms: -1}}\n" for each in range(count)))
    login = cluster.directory / "apply.properties"
    login.write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                     f'sasl.jaas.config={PLAIN} username="{USERS[0]}" password="password";\n')

    def check() -> bytes:
        words = [cluster.program[0], "apply", str(file), "--check", "--command-config", str(login),
                 "-b", f"127.0.0.1:{cluster.ports[0]}"]
        result = subprocess.run(words, capture_output=True, timeout=300, check=False)
        if result.stdout.count(b"update Topic ") != count:
            raise RuntimeError(f"the plan does not have {count} changes: {result.stderr[:200]!r}")
        return result.stdout

    return median_seconds(check, 5)


def listings(make: Callable[[], Cluster], kind: str, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    cluster = make()
    cluster.properties += f"\napus.management.listeners=CLIENTS://127.0.0.1:{cluster.logins[0]}"
    login = {"Authorization": "Basic " + base64.b64encode(f"{USERS[0]}:password".encode()).decode()}
    with prepared(cluster) as load, closing(http.client.HTTPConnection("127.0.0.1", cluster.logins[0], timeout=120)) as api:

        def get(path: str) -> bytes:
            api.request("GET", path, headers=login)
            response = api.getresponse()
            content = response.read()
            if response.status != 200:
                raise RuntimeError(f"{path}: {content[:200]!r}")
            return content

        def page_seconds(name: str, total: int) -> float:
            # The groups that `prepared` has created have a second dash.
            path = f"/apus/v1/{name}?limit={FEW}&search={'topic.' if name == 'topics' else 'group-0'}"
            end = time.monotonic() + 60
            while json.loads(get(path))["total"] != total:
                if time.monotonic() > end:
                    raise RuntimeError(f"{path} does not list {total} {name}")
                time.sleep(0.1)
            return median_seconds(lambda: get(path), 200)

        def grow(topics: range, groups: range) -> tuple[float, float]:
            for first in range(0, len(topics), FEW):
                load.topics(topics[first:first + FEW])
            load.groups(groups)
            settled_cpu(cluster)
            return page_seconds("topics", topics.stop), page_seconds("groups", groups.stop)

        few = grow(range(FEW), range(FEW))
        many = grow(range(FEW, plan.listed_topics), range(FEW, plan.listed_groups))
        plans = [plan_seconds(cluster, count) for count in (plan.listed_topics // 10, plan.listed_topics)]
        topics = f"/v3/clusters/{json.loads(get('/v3/clusters'))['data'][0]['cluster_id']}/topics"
        whole = median_seconds(lambda: get(topics), 21)
        # Version 8 with a null list: all topics, without creation and without authorized operations.
        metadata = median_seconds(lambda: load.client.ask(METADATA, 8, struct.pack(">i???", -1, False, False, False)), 21)
    say(f"{kind}: a page of topics {few[0] * 1000:.2f} and {many[0] * 1000:.2f} ms, of groups {few[1] * 1000:.2f} and "
        f"{many[1] * 1000:.2f} ms; all topics {whole * 1000:.1f} ms, Metadata {metadata * 1000:.1f} ms")
    say(f"{kind}: the plans of apus apply take {plans[0]:.2f} and {plans[1]:.2f} s")
    return {"topic-page": many[0] / few[0], "group-page": many[1] / few[1], "topic-list": whole / metadata,
            "apply-plan": plans[1] / plans[0]}


MEASUREMENTS = {"listings": listings}
