"""Transactional ids and groups whose epochs are near their ends. Requests would take too long to get there."""

import secrets
import struct

from differential.batches import START_TIME, append_to_log, built

LAST_EPOCH = 32766
# A transaction of `~short` times out before the next step.
SHORT_TIMEOUT = 300
# The epoch and the transaction timeout of each id.
PRODUCERS = {"~last": (LAST_EPOCH, 600_000), "~late": (LAST_EPOCH - 2, 600_000), "~short": (LAST_EPOCH, SHORT_TIMEOUT)}
# Kafka's group epochs become negative after the largest one, so no run gets there.
GROUP, GROUP_EPOCH = "~old", 2**31 - 100


def key(kind, name, prefix):
    text = name.replace("~", prefix).encode()
    return struct.pack(">hh", kind, len(text)) + text


def planted_prefix(sides, count=200):
    """A prefix for a run in which `PRODUCERS` and `GROUP` exist. Restarts the nodes to store `count` more if none is left."""
    if not sides[0].planted:
        prefixes = [f"run{secrets.token_hex(4)}-" for _ in range(count)]
        first_id = (1 + secrets.randbelow(1 << 19)) << 20
        names = [(prefix, name) for prefix in prefixes for name in PRODUCERS]
        # Version 0 of the value: an empty transaction without partitions.
        producers = [
            (key(0, name, prefix), struct.pack(">hqhibiqq", 0, first_id + n, *PRODUCERS[name], 0, -1, START_TIME, -1))
            for n, (prefix, name) in enumerate(names)
        ]
        groups = [(key(3, GROUP, prefix), struct.pack(">hib", 0, GROUP_EPOCH, 0)) for prefix in prefixes]
        for side in sides:
            with side.stopped() as data:
                append_to_log(data / "__transaction_state-0", built(producers))
                append_to_log(data / "__consumer_offsets-0", built(groups))
        sides[0].planted = prefixes
    return sides[0].planted.pop()
