"""What Linux says about a running process."""

import contextlib
import time
from pathlib import Path


def memory_bytes(pid, field="VmRSS"):
    """The resident memory, or with `VmHWM` the most so far."""
    return 1024 * int(Path(f"/proc/{pid}/status").read_text().split(f"{field}:")[1].split()[0])


def cpu_seconds(pid):
    """User and system time from the process's CPU clock, since /proc rounds to 10 ms. Its id is computed as in glibc."""
    return time.clock_gettime(~pid << 3 | 2)


def thread_names(pid):
    names = []
    for thread in Path(f"/proc/{pid}/task").iterdir():
        # The thread may have ended.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            names.append((thread / "comm").read_text().rstrip("\n"))
    return names


def is_asleep(pid: int) -> bool:
    """Whether no thread runs, or waits for a processor or a disk."""
    for thread in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (thread / "stat").read_text().rpartition(")")[2].split()[0] != "S":
                return False
    return True
