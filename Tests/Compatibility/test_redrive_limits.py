"""A letter that is hard to send back need not be discarded."""

from records import produce
from test_redrive import Queue, cluster  # noqa: F401

# ruff: noqa: F811


def test_many_failed_letters_can_still_be_sent_back(cluster):
    queue = Queue(cluster, 1, copies=True)
    fields = {"group": queue.group, "topic": queue.topic, "partition": "0", "offset": "0", "apus.copy": "whole"}
    headers = {f"__dlq.errors.{name}": value for name, value in fields.items()}
    unconfirmed = [b"other %d" % index for index in range(2000)]
    produce(queue.settings, f"dlq.{queue.topic}",
            [{"key": b"k0", "value": value, "headers": headers} for other in unconfirmed for value in (other, b"v0")])
    for _ in range(2):
        assert "too many letters before it have failed" in queue.redrive("--all", code=1).stderr
    queue.redrive("--all --trust-letters")
    assert queue.letters() == []
    assert sorted(value for _, value, _ in queue.sent_back() if value != b"v0") == sorted(unconfirmed)


def test_a_copy_that_fits_only_with_compression_is_sent_back(cluster):
    queue, value = Queue(cluster, 1, copies=True), b"x" * 50000
    queue.shell.run(f"configs set --topic {queue.topic} max.message.bytes=5000")
    produce(queue.settings | {"compression.type": "gzip"}, queue.topic, [{"value": value}])
    queue.jobs.append((None, value, None))
    with queue.rejecting():
        queue.await_letters(2)
    queue.shell.run(f"topics delete-records --topic {queue.topic} --before-offset 2")
    assert "is deleted, unreadable, aborted or held back" in queue.redrive("--all", code=1).stderr
    queue.redrive("--all --trust-letters")
    assert queue.sent_back() == queue.jobs
