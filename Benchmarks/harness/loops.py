"""Finds the longest sleep of the event loops from outside, by sampling the state of their threads in /proc."""

import contextlib
import time
from dataclasses import dataclass
from pathlib import Path

INTERVAL_SECONDS = 0.005


@dataclass
class Sleeps:
    """The longest series of samples in which one thread was blocked, from its first sample to its last."""

    longest: float = 0
    since: float = 0
    sampled_at: float = 0
    number: int | None = None

    def add(self, now: float, number: int | None) -> None:
        """`number` is the result of `sleep_number`.

        One file call may sleep many times, so adjacent samples form a series. After a gap between the samples, a series
        continues only if the thread is still in the same sleep."""
        is_adjacent = now - self.sampled_at <= 2 * INTERVAL_SECONDS
        if None not in (number, self.number) and (is_adjacent or number == self.number):
            self.longest = max(self.longest, now - self.since)
        else:
            self.since = now
        self.sampled_at = now
        self.number = number


def threads(pid: int) -> list[Path]:
    """The directories of the loops that serve clients."""
    found = []
    for thread in Path(f"/proc/{pid}/task").iterdir():
        # A worker thread may end at any time.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (thread / "comm").read_text().startswith("data-"):
                found.append(thread)
    if not found:
        raise RuntimeError(f"process {pid} has no thread named data-*")
    return found


def sleep_number(thread: Path) -> int | None:
    """How often the thread has slept, if it now waits for a disk or a lock. None if it can run or waits for events."""
    state = (thread / "stat").read_bytes().rpartition(b") ")[2][:1]
    if state == b"D" or (state == b"S" and any(name in (thread / "wchan").read_bytes() for name in (b"futex", b"mutex"))):
        return int((thread / "status").read_bytes().split(b"\nvoluntary_ctxt_switches:")[1].split()[0])
    return None


def longest_sleep(loops: list[Path], seconds: float) -> float:
    """Samples the loops for so many seconds. Returns seconds."""
    sleeps = {loop: Sleeps() for loop in loops}
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for loop in loops:
            sleeps[loop].add(time.monotonic(), sleep_number(loop))
        time.sleep(INTERVAL_SECONDS)
    return max(each.longest for each in sleeps.values())
