"""A deleted topic, and what a lowered retention removes, wait in the bin."""

import time

import pytest
from cluster import create_topic, log, wait_until
from command_line import Shell
from confluent_kafka.admin import NewTopic
from mirrors import Mirror, mirroring_broker
from records import consume, produce
from topics import create, offset, purge, set_config

EARLIEST = -2


@pytest.fixture
def shell(cluster):
    return Shell(cluster.program, "-b", cluster.plain)


def await_entries(shell, name, count):
    def entries():
        return [entry for entry in shell.json("topics bin") if entry["topic"] == name]

    wait_until(lambda: len(entries()) == count, 20, f"the bin has {count} of {name}")
    return entries()


def test_a_deleted_topic_comes_back_with_its_configs_in_place_of_a_namesake(cluster, admin, shell):
    name = create(admin, **{"segment.ms": "5000000"})
    produce(cluster.settings(), name, [b"old", b"older"])
    shell.run(f"topics delete -t {name}")
    [entry] = await_entries(shell, name, 1)
    create_topic(admin, NewTopic(name, 1, 3))
    produce(cluster.settings(), name, [b"new"])
    assert (consume(cluster.settings(), name, 1), shell.configs(f"-t {name}").get("segment.ms")) == ([b"new"], None)

    assert "--replace" in shell.error(f"topics undelete -t {name}")
    assert shell.json(f"topics undelete -t {name} --replace") == [entry]
    wait_until(lambda: shell.configs(f"-t {name}").get("segment.ms") == "5000000", 20, "the configs are back")
    produce(cluster.settings(), name, [b"later"])
    assert consume(cluster.settings(), name, 3) == [b"old", b"older", b"later"]

    purge(cluster, name)
    wait_until(lambda: not list(cluster.folder.glob(f"*/data/{name}-0.*")), 20, "the namesake is erased")
    assert "no such topic" in shell.error(f"topics undelete -t {name}")
    assert "--topic bin:" not in log(cluster)


@pytest.mark.parametrize("is_deleted", [False, True])
def test_what_a_mistyped_retention_has_removed_comes_back(cluster, admin, shell, is_deleted):
    name = create(admin)
    produce(cluster.settings(), name, [b"deleted", b"a", b"b"], batched=False)
    shell.run(f"topics delete-records -t {name} --before-offset 1")
    set_config(admin, name, retention_ms="1")
    wait_until(lambda: offset(cluster, name, EARLIEST).offset == 3, 20, "clients see no records")
    assert [entry["cause"] for entry in await_entries(shell, name, 1)] == ["retention"]
    if is_deleted:
        shell.run(f"topics delete -t {name}")
        wait_until(lambda: await_entries(shell, name, 1)[0]["cause"] == "deletion", 20, "the topic is in the bin")
        shell.run(f"topics undelete -t {name}")
        wait_until(lambda: await_entries(shell, name, 1)[0]["cause"] == "retention", 20, "the topic is back")
    shell.run(f"topics undelete -t {name}")
    wait_until(lambda: offset(cluster, name, EARLIEST).offset == 1, 20, "the records are back")
    assert shell.configs(f"-t {name}")["retention.ms"] == "-1"
    assert shell.run(f"consume -t {name} --from-beginning --max-messages 2").stdout == "a\nb\n"


def test_a_backfill_outlasts_a_record_that_is_written_after_it_and_expires(cluster, admin):
    backfill, clock = create(admin, **{"retention.ms": "604800000"}), create(admin, **{"retention.ms": "1"})
    produce(cluster.settings(), backfill, [{"value": b"old", "timestamp": int(time.time())}])
    for end in 1, 2, 3:
        produce(cluster.settings(), clock, [b"tick"])
        wait_until(lambda end=end: offset(cluster, clock, EARLIEST).offset == end, 20, "retention has run")
    assert consume(cluster.settings(), backfill, 1) == [b"old"]


def test_a_standby_gets_back_what_the_retention_of_its_source_has_removed(apus, tmp_path):
    prompt = ["log.initial.task.delay.ms=0"]
    with (mirroring_broker(apus, tmp_path / "source", lambda _: prompt) as source,
          mirroring_broker(apus, tmp_path / "standby", lambda _: prompt) as standby):
        mirror = Mirror(source, standby)
        topic = mirror.topic(retention_ms=-1)
        source.write(topic, [b"a", b"b"])
        mirror.create()
        mirror.await_ends(topic)
        source.shell.run(f"configs set -t {topic} retention.ms=1")
        wait_until(lambda: standby.offsets(topic, EARLIEST) == [2], 20, "the standby has lost the records")
        await_entries(standby.shell, topic, 1)
        assert "at its source first" in standby.shell.error(f"topics undelete -t {topic}")
        source.shell.run(f"topics undelete -t {topic}")
        wait_until(lambda: standby.shell.run(f"topics undelete -t {topic}", code=None).returncode == 0, 20, "it is allowed", 0.3)
        source.write(topic, [b"c"])
        mirror.assert_equal(topic)
        assert (standby.values(topic), mirror.status(topic)["state"]) == ([b"a", b"b", b"c"], "mirroring")
