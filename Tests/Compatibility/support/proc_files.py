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


def thread_files(pid: int, name: str) -> list[str]:
    """The text of this file for each thread."""
    texts = []
    for thread in Path(f"/proc/{pid}/task").iterdir():
        # The thread may have ended.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            texts.append((thread / name).read_text())
    return texts


def thread_names(pid: int) -> list[str]:
    return [text.rstrip("\n") for text in thread_files(pid, "comm")]


def is_asleep(pid: int) -> bool:
    """Whether no thread is running, or waiting for a processor or a disk."""
    return all(text.rpartition(")")[2].split()[0] == "S" for text in thread_files(pid, "stat"))
