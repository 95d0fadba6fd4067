"""The size of each load."""

from typing import TypeVar

Value = TypeVar("Value")

#: `quick` tests the harness. `short` has the clients, partitions and warm-ups of `full`, but less data and time.
SIZES = ["quick", "short", "full"]
#: The MB/s at which the latency is measured.
RATES = [1, 5, 10, 20, 40, 80]


class Plan:
    """The loads of one size. Dictionaries have a value for each kind of cluster."""

    def __init__(self, size: str) -> None:
        def pick(quick: Value, short: Value, full: Value) -> Value:
            return (quick, short, full)[SIZES.index(size)]

        self.size = size
        self.starts = pick(1, 3, 3)
        self.idle_seconds = self.latency_seconds = pick(5, 10, 15)
        self.rates, self.rate_seconds = pick((RATES[:4], 1), (RATES, 10), (RATES, 15))
        self.warm_up_seconds, self.disk_seconds = pick((2, 1), (30, 5), (30, 5))
        # In GB.
        self.warm_up, self.volume, self.compressed, self.cold = pick((0.1, 0.1, 0.2, 0.1), (4, 1.2, 0.5, 2), (4, 2, 2, 4))
        self.stored, self.moved = pick((0.05, 0.1), (1, 1), (2, 4))
        self.cloud_partitions = pick(100, 1000, 1000)
        self.cloud_kills = {"apus": pick(1, 3, 6), "kafka": pick(1, 3, 3)}
        self.queued = pick(500_000, 6_000_000, 12_000_000)
        # The GB of one copy, and the copies after the warm-up.
        self.mirrored, self.mirror_rounds = pick((0.02, 1), (0.6, 2), (0.6, 4))
        self.mirror_partitions, self.mirror_idle_rounds = pick((500, 1), (5000, 2), (5000, 3))
        self.mirror_megabytes, self.mirror_seconds = pick((1, 4), (20, 12), (20, 20))
        self.slices = pick(2, 3, 5)
        # On a shared machine, a single run of two or three seconds is not reliable.
        self.reads = pick(1, 3, 3)
        self.neighbour_seconds = pick(2, 20, 60)
        self.kills = {"apus": pick(3, 6, 20), "kafka": pick(1, 3, 6)}
        self.observe = {"apus": 1.5, "kafka": 15}
        # How often each fault of a node that hangs is measured, on a new cluster each time.
        self.hangs = pick(1, 3, 3)
        self.grey_seconds, self.overload_seconds = pick((15, 20), (60, 300), (60, 1800))
        # GB in responses of 1 MiB, and the number of handshakes and of logins.
        self.encrypted, self.handshakes = pick((1, 500), (4, 5000), (8, 5000))
        self.partitions = {"partitions": pick(1000, 10_000, 10_000), "more-partitions": pick(3000, 50_000, 50_000)}
        self.replicas = {name: 3 * count for name, count in self.partitions.items()}
        self.partition_seconds = pick(10, 10, 30)
        self.partition_kills = pick(1, 3, 3)
        self.small_producers, self.idle_consumers = pick(30, 300, 300), pick(1000, 10_000, 10_000)
        # Kafka compiles its code while it runs.
        self.client_warm_up = {"apus": 5, "kafka": pick(5, 60, 60)}
        self.client_seconds = pick(5, 10, 30)
        self.listed_topics, self.listed_groups = pick((500, 300), (10_000, 2000), (10_000, 2000))
        self.changes = pick(1000, 30_000, 30_000)
        self.compacted, self.keys = pick((0.2, 250_000), (1, 1_250_000), (4, 5_000_000))
        self.commit_warm_up, self.commits = pick((20, 50), (200, 1000), (200, 2000))
        self.idle_groups, self.group_seconds = pick((50, 6), (1000, 12), (1000, 30))
        self.joins = pick(1, 3, 5)
        self.loaded_groups = pick(200, 10_000, 10_000)
        self.coordinator_kills = {"apus": pick(1, 3, 5), "kafka": pick(1, 3, 3)}
        self.transaction_seconds = pick(5, 10, 20)
        self.transaction_warm_up = {"apus": 5, "kafka": pick(5, 40, 40)}
        self.transaction_kills = {"apus": pick(3, 3, 9), "kafka": pick(0, 3, 3)}
        self.transaction_observe = {"apus": 2, "kafka": 15}
        self.committed, self.committed_reads = pick((0.2, 2), (0.5, 4), (1, 5))
        self.transactional_ids = pick(20_000, 200_000, 1_000_000)
