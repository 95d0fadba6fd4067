"""The allocations and system calls of processes that have loaded `Sources/CLibraries/CCallCounts`."""

import os
import struct
from collections import Counter
from pathlib import Path

from cluster import PROGRAM

LIBRARY = PROGRAM.with_name("libapus-call-counts.so")


def environment(directory: Path) -> dict[str, str]:
    """The variables that make a process count in `directory`, which must exist."""
    return {"LD_PRELOAD": f"{LIBRARY} {os.environ.get('LD_PRELOAD', '')}".strip(), "APUS_CALL_COUNTS": str(directory)}


def read(directory: Path, *pids: int) -> Counter[str]:
    """The sums of the counts of these processes, which may be running or have ended."""
    counts: Counter[str] = Counter()
    for pid in pids:
        for name, count in struct.iter_unpack("24sQ", (directory / str(pid)).read_bytes()):
            counts[name.rstrip(b"\0").decode()] += count
    return counts


def system_calls(counts: Counter[str]) -> int:
    return counts.total() - counts["allocations"] - counts["allocated_bytes"]
