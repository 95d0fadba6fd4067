"""Accounts share the limit of tables, and usage counts their bytes."""

from confluent_kafka.admin import AdminClient, NewTopic
from mirrors import numbered


def test_an_account_gets_half_of_the_tables_that_others_leave_free(own_lake):
    lake = own_lake
    for name in "acme.first", "other1", "other2":
        lake.topic(name=name)
    lake.api("POST", "acls", {"acls": [{"principal": "User:alice", "operation": "CREATE", "permission": "ALLOW",
                                        "resource_type": "TOPIC", "resource_name": "acme.", "pattern_type": "PREFIXED"}]})

    def accepted(admin):
        topics = [NewTopic(f"acme.{number}", 1, 1, config={"apus.table": "append"}) for number in range(1000)]
        return sum(future.exception() is None for future in admin.create_topics(topics, validate_only=True).values())

    alice = AdminClient(lake.cluster.settings("alice"))
    assert lake.wait("acme.first", lambda: accepted(alice), "the ACL has arrived") == 498
    assert accepted(lake.admin) == 997


def test_usage_counts_the_files_of_a_table(small_lake):
    lake = small_lake
    # The first log is older and larger, so only the table, with a file for almost each row, can outweigh it.
    plain, topic = lake.topic(mode="off"), lake.topic(1, {"apus.table.partition.by": "bucket(1000, _kafka_offset)"})
    lake.write(plain, [bytes(10_000)])
    lake.write(topic, numbered("row", 100))

    def stored(name):
        code, usage = lake.api.request("GET", "usage", topic=name)
        return int(usage["total"]["stored_byte_hours"]) if code == 200 else None

    def outweighs():
        lake.catch_up(topic)
        # A shutdown writes the storage that the broker has counted.
        lake.cluster.stop()
        lake.cluster.start()
        lake.wait(topic, lambda: stored(plain) is not None, "the usage can be read")
        return stored(topic) > stored(plain) + 10

    lake.wait(topic, outweighs, "the usage has the table")
