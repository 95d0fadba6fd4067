"""`apus connectors`, and connectors and roles in `apus apply` and `apus export`, with a fake worker."""

import json

import pytest
from cluster import wait_until
from fake_connect import PLUGIN, FakeWorker
from mirrors import mirroring_broker

CONFIG = {"name": "db", "connector.class": PLUGIN, "topics": "orders", "host": "a", "pin": "first-s3cret"}
FILE = f"""
- {{kind: Role, name: shop, members: ["User:ann", "Group:shop"], preset: developer, prefix: shop.}}
- kind: Connector
  cluster: etl
  name: db
  state: paused
  config: {{connector.class: {PLUGIN}, topics: [orders], host: a, pin: {{env: PIN}}, tasks.max: 1, apus.tasks.max: 8}}
"""


@pytest.fixture
def worker():
    with FakeWorker() as worker:
        yield worker


@pytest.fixture
def run(apus, worker, tmp_path):
    """Runs a command, and returns all that it prints. That must have no secret."""
    def run(*words, **options):
        result = broker.shell.run(*words, **options)
        assert "s3cret" not in result.stdout + result.stderr
        return result.stdout + result.stderr

    # The inspector would send requests of its own.
    lines = ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
             f"apus.connect.allowed.urls={worker.url}", "apus.inspection.enable=false"]
    with mirroring_broker(apus, tmp_path / "broker", lambda port: lines) as broker:
        assert "apus connect up" in run("connectors list", code=1)
        run(f"configs set --broker-defaults apus.connect.cluster.etl.urls={worker.url}")
        wait_until(lambda: "There are no connectors" in run("connectors list", code=None), 20, "the broker knows the worker")
        yield run


def test_a_connector_is_created_shown_changed_and_deleted(run, worker):
    assert worker.url in run("connectors clusters")
    assert PLUGIN in run("connectors plugins")
    assert "PASSWORD" in run("connectors plugins", PLUGIN)
    properties = "".join(f"{key}={value}\n" for key, value in CONFIG.items())
    run("connectors validate db -f -", input=properties)
    assert "port: Invalid value" in run("connectors validate db -f - -c port=x", input=properties, code=1)
    assert "is for connector 'db'" in run("connectors create other -f -", input=properties, code=1)
    assert "not found" in run("connectors alter db -f -", input=properties, code=1)
    run("connectors create db -f -", input=json.dumps({"name": "db", "config": CONFIG}))
    assert "already exists" in run("connectors create db -f -", input=properties, code=1)
    assert "given again" in run("connectors alter db -c host=b", code=1)
    run("connectors alter db -c tasks.max=2")
    assert worker.configs == {"db": CONFIG | {"tasks.max": "2"}}

    worker.traces["db"] = "java.sql.SQLException: \x1b[2J wrong first-s3cret\n\tat a.B.c(B.java:1)"
    assert run("connectors list").splitlines()[1].split()[:5] == ["db", "sink", "degraded", "1/2", "java.sql.SQLException:"]
    text = run("connectors describe db --trace")
    assert [part in text for part in ["pin=(hidden)", "B.java:1", "\x1b"]] == [True, True, False]
    run("connectors alter db --delete-config pin,topics")
    assert worker.configs["db"] == {"name": "db", "connector.class": PLUGIN, "host": "a", "tasks.max": "2"}

    offsets = run("connectors offsets db")
    for line, request in {
        "pause": "PUT /pause", "stop": "PUT /stop", "offsets --set -": "PATCH /offsets", "offsets --reset": "DELETE /offsets",
        "resume": "PUT /resume", "restart --only-failed": "POST /restart?includeTasks=true&onlyFailed=true",
        "restart --task 1": "POST /tasks/1/restart", "delete": "DELETE ",
    }.items():
        run(f"connectors {line} db", input=offsets)
        assert worker.changes[-1] == request.replace(" ", " /connectors/db")

    worker.is_starting = True
    assert "are unknown" in run("connectors list", code=1)
    run(f"configs set --broker-defaults apus.connect.cluster.other.urls={worker.url}")
    wait_until(lambda: "other" in run("connectors clusters"), 20, "the broker knows both")
    assert "--cluster: etl, other" in run("connectors delete db", code=2)


def test_careless_configs_are_read_as_meant_or_refused(run, worker, tmp_path):
    file, config = tmp_path / "db", CONFIG | {"host": "café"}
    for encoding in ["utf-16", "latin-1"]:
        file.write_text("host=café\n", encoding=encoding)
        assert "save it as UTF-8" in run("connectors create db -f", file, code=1)
    for encoding in ["utf-8", "utf-8-sig"]:
        worker.configs.clear()
        file.write_text("".join(f"{key}={value}\n" for key, value in config.items()), encoding=encoding)
        run("connectors create db -f", file)
        assert worker.configs == {"db": config}
    for text in [FILE, "kind: Connector\nconfig:\n  topics: [orders]\n", f"// Orders\n{json.dumps(CONFIG)}"]:
        assert ":2: expected NAME=VALUE" in run("connectors alter db -f -", input=text, code=1)
    for wrong, says in {"apus.task.max=4": "is unknown", "tasks.max=1025": "at most 1024", "topics.regex=.*": "connect-etl-configs"}.items():
        assert says in run("connectors alter db -f", file, "-c", wrong, code=1)
    assert worker.configs == {"db": config}
    run("connectors alter db -f", file, "-c", "topics.regex=shop.*", "-c", "tasks.max=1024")


def test_roles_and_connectors_are_applied_exported_and_pruned(run, worker, tmp_path, monkeypatch):
    def steps(text, *words, code=0):
        plan = json.loads(run("apply - --set shop --json", *words, input=text, code=code))
        return [(step["action"], step["kind"]) for step in plan["steps"]]

    kinds = ["Role", "ACL", "ACL", "ACL", "Connector"]
    monkeypatch.setenv("PIN", "first-s3cret")
    assert "host: Missing" in run("apply -", input=FILE.replace("host: a, ", ""), code=1)
    assert steps(FILE) == [("create", kind) for kind in kinds]
    assert worker.states == {"db": "PAUSED"}
    worker.configs["db"]["tasks.max"] = "4"
    worker.changes.clear()
    assert (steps(FILE), worker.changes) == ([], [])

    monkeypatch.setenv("PIN", "second-s3cret")
    assert steps(FILE, "--check", code=4) == [("update", "Connector")]
    changed = FILE.replace("paused", "running").replace("User:ann", "User:bob")
    assert steps(changed, "--yes") == [("update", "Role"), ("update", "Connector")]
    assert worker.configs == {"db": CONFIG | {"pin": "second-s3cret", "tasks.max": "4", "apus.tasks.max": "8"}}
    assert worker.states == {"db": "RUNNING"}

    narrow = changed.replace("prefix: shop.", "prefix: shop.eu.")
    assert "would keep ACL" in run("apply - --set shop --check", input=narrow, code=4)
    assert steps(narrow, "--prune", "--yes") == [("create", "ACL")] * 3 + [("delete", "ACL")] * 3

    assert "members: ['Group:shop', 'User:bob']" in run("export")
    run("export", tmp_path / "export")
    run("apply --check", tmp_path / "export")
    exported = run("export --kind Connector")
    assert "given again" in run("apply - --dry-run", input=exported.replace("host: a", "host: b"), code=1)

    worker.configs["foreign"] = CONFIG | {"name": "foreign"}
    assert steps("", "--prune-all", "--yes") == [("delete", kind) for kind in sorted(kinds)]
    assert list(worker.configs) == ["foreign"]
    assert "shop" not in run("roles list")
    assert "needs pin" in run("apply -", input=exported, code=1)
    monkeypatch.setenv("SECRET_etl__db__pin", "third-s3cret")
    run("apply -", input=exported)
    assert worker.configs["db"]["pin"] == "third-s3cret"


def test_apply_forgets_a_former_connector_once_connectors_are_off(apus, worker, tmp_path):
    text = f"- {{kind: Connector, cluster: etl, name: db, config: {{connector.class: {PLUGIN}, topics: [orders], host: a}}}}\n"
    with mirroring_broker(apus, tmp_path / "broker", lambda port: [f"apus.connect.allowed.urls={worker.url}"]) as broker:
        broker.shell.run(f"configs set --broker-defaults apus.connect.cluster.etl.urls={worker.url}")
        wait_until(lambda: broker.shell.run("connectors list", code=None).returncode == 0, 20, "the broker knows the worker")
        broker.shell.run("apply - --set shop", input=text)
        broker.node.stop()
        with open(broker.node.config, "a") as config:
            config.write("apus.connect.allowed.urls=\n")
        broker.node.start()
        applied = broker.shell.run("apply - --set shop --prune --yes", input="- {kind: Topic, name: orders}\n")
        assert "Connector etl/db is not in the files, and this set forgets it" in applied.stdout + applied.stderr
        wait_until(lambda: broker.offsets("orders"), 20, "the topic exists")
        assert list(worker.configs) == ["db"]


def test_apply_changes_nothing_while_connectors_are_off(apus, tmp_path):
    text = f"- {{kind: Topic, name: orders}}\n- {{kind: Connector, cluster: etl, name: db, config: {{connector.class: {PLUGIN}}}}}\n"
    with mirroring_broker(apus, tmp_path / "broker", lambda port: []) as broker:
        error = broker.shell.run("apply -", input=text, code=1).stderr
        assert "connector 'etl/db' cannot be planned" in error and "apus.connect.allowed.urls" in error
        assert "orders" not in broker.shell.run("topics list").stdout
