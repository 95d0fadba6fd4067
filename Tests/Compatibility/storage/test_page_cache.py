"""The kernel itself tells how much of a log is in the page cache."""

import ctypes
import mmap
import tempfile
from pathlib import Path

from cluster import Cluster, create_topic, free_port, wait_until
from confluent_kafka.admin import AdminClient, NewTopic
from records import consume, produce

# A file system in memory, as /tmp may be, cannot release pages.
ON_DISK = Path(__file__).resolve().parents[3] / ".local"


def cached_bytes(path):
    with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY) as mapped:
        states = ctypes.create_string_buffer(len(mapped) // mmap.PAGESIZE + 1)
        assert ctypes.CDLL(None).mincore(ctypes.byref(ctypes.c_char.from_buffer(mapped)), ctypes.c_size_t(len(mapped)), states) == 0
    return sum(state & 1 for state in states.raw) * mmap.PAGESIZE


def test_records_leave_the_page_cache_after_writing_and_after_reading(apus):
    values = [bytes([index]) * 900_000 for index in range(70)]
    with tempfile.TemporaryDirectory(dir=ON_DISK) as folder:
        cluster = Cluster(apus, Path(folder), free_port(), extra=["apus.log.cache.tail.bytes=4194304"])

        def is_released():
            sizes = [cached_bytes(path) for path in Path(folder).glob("**/large-0/*.log")]
            return len(sizes) == 3 and max(sizes) < 30e6

        try:
            cluster.start()
            create_topic(AdminClient(cluster.settings()), NewTopic("large", 1, 3))
            produce(cluster.settings(), "large", values)
            wait_until(is_released, 20, "the written records are released")
            assert consume(cluster.settings(), "large", len(values)) == values
            wait_until(is_released, 20, "the records that were read are released")
        finally:
            cluster.stop()


def test_followers_write_large_batches_past_the_page_cache(apus):
    with tempfile.TemporaryDirectory(dir=ON_DISK) as folder:
        cluster = Cluster(apus, Path(folder), free_port(), extra=["apus.log.cache.tail.bytes=1000000000"])
        with cluster.running():
            create_topic(AdminClient(cluster.settings()), NewTopic("large", 1, replica_assignment=[[0, 1, 2]]))
            produce(cluster.settings(), "large", [bytes([index]) * 900_001 for index in range(20)])
            leader, *followers = sorted(Path(folder).glob("**/large-0/*.log"))
            assert [cached_bytes(path) < leader.stat().st_size / 4 for path in followers] == [True, True]
            assert [path.read_bytes() == leader.read_bytes() for path in followers] == [True, True]
