"""Real clients cannot delete a topic with `apus.deletion.protection`. test_api.py and test_failback.py have the other ways."""

import contextlib
import uuid

import pytest
from cluster import PATIENCE
from command_line import Shell
from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import ConfigResource, ResourceType
from kafka import KafkaAdminClient
from kafka.errors import PolicyViolationError
from topics import create, describe, set_config

KEY = "apus.deletion.protection"


@pytest.fixture
def protected(cluster, admin):
    name = create(admin, **{KEY: "true"})
    cluster.await_topic(name)
    return name


def assert_refused(deletion):
    # librdkafka uses a version of DeleteTopics that has no error message.
    with pytest.raises(KafkaException) as refusal:
        deletion.result(20 * PATIENCE)
    assert refusal.value.args[0].code() == KafkaError.POLICY_VIOLATION


def test_a_request_deletes_only_its_unprotected_topics(admin, protected):
    other = create(admin)

    deletions = admin.delete_topics([protected, other])

    assert_refused(deletions[protected])
    deletions[other].result(20 * PATIENCE)
    set_config(admin, protected, **{KEY: "false"})
    admin.delete_topics([protected])[protected].result(20 * PATIENCE)


def test_a_deletion_by_id_is_refused(cluster, admin, protected):
    ids = [uuid.UUID(str(describe(cluster, protected, version=12).topic_id))]
    with contextlib.closing(KafkaAdminClient(bootstrap_servers=cluster.plain)) as client:
        with pytest.raises(PolicyViolationError):
            client.delete_topics(ids)

        set_config(admin, protected, **{KEY: "false"})
        client.delete_topics(ids)


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_replacing_all_configs_lifts_the_protection_only_by_name(admin, protected):
    def delete_with(configs):
        resource = ConfigResource(ResourceType.TOPIC, protected, set_config=configs)
        admin.alter_configs([resource])[resource].result(20 * PATIENCE)
        return admin.delete_topics([protected])[protected]

    assert_refused(delete_with({"retention.ms": "60000"}))
    delete_with({KEY: "false"}).result(20 * PATIENCE)


def test_the_command_names_the_remedy(cluster, protected):
    shell = Shell(cluster.program, "-b", cluster.plain)

    assert f"{KEY}=false" in shell.error(f"topics delete -t {protected} --if-exists")

    shell.run(f"topics alter -t {protected} -c {KEY}=false")
    shell.run(f"topics delete -t {protected}")
