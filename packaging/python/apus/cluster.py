"""Runs `apus dev` for the time of a test."""

from __future__ import annotations

import json
import os
import selectors
import shutil
import subprocess
import tempfile
import time
import warnings
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import IO

BUNDLED_PROGRAM = Path(__file__).resolve().parent / "bundle" / "bin" / "apus"
# A day. The system's waits take no infinite time.
_TIMEOUT_MAX = 86_400


class ClusterError(RuntimeError):
    """A cluster does not start, or is used while it does not run."""


class Cluster:
    """One node on free ports of 127.0.0.1, with temporary data. Use it in a `with` statement, or call `start` and `stop`.

    If this process ends without `stop`, even by `kill -9`, the node ends too and removes its data.

    Args:
        topics: the names of topics to create, or their numbers of partitions by name.
        configs: the broker's configs, as in `server.properties`.
        program: the path of `apus`. The default is `$APUS`, or else the program of this package.
        timeout: the seconds that the node gets to start, and to stop before it is killed.
    """

    def __init__(
        self,
        topics: Mapping[str, int] | Iterable[str] = (),
        configs: Mapping[str, object] | None = None,
        *,
        program: str | os.PathLike[str] | None = None,
        timeout: float = 60,
    ) -> None:
        if not isinstance(timeout, (int, float)) or not 0 < timeout <= _TIMEOUT_MAX:
            raise ValueError(f"timeout is {timeout!r}; expected a number of seconds above 0, up to {_TIMEOUT_MAX}")
        self._command = [os.fspath(program or os.environ.get("APUS") or BUNDLED_PROGRAM)]
        self._command += ["dev", "--port", "0", "--json", "--exit-with-parent"]
        for name, partitions in partitions_by_topic(topics).items():
            self._command += ["--topic", name if partitions is None else f"{name}:{partitions}"]
        for name, value in (configs or {}).items():
            self._command += ["--config", f"{name}={_config_text(value)}"]
        self._timeout = timeout
        self._process: subprocess.Popen[bytes] | None = None
        self._addresses: dict[str, str] = {}
        self._log_file: IO[bytes] | None = None
        self._last_log = ""

    @property
    def bootstrap_servers(self) -> str:
        """The value for a client's `bootstrap.servers`."""
        return self._reported("bootstrapServers")

    @property
    def schema_registry_url(self) -> str:
        """The value for a serializer's `schema.registry.url`."""
        return self._reported("schemaRegistry")

    @property
    def console_url(self) -> str:
        """The URL of the console and of the management API."""
        return self._reported("console")

    @property
    def cluster_id(self) -> str:
        return self._reported("clusterId")

    @property
    def directory(self) -> Path:
        """The node's data. `stop` removes it."""
        return Path(self._reported("directory"))

    @property
    def pid(self) -> int:
        return int(self._reported("pid"))

    @property
    def log(self) -> str:
        """The node's warnings and errors so far. They remain after `stop`."""
        if self._log_file is None:
            return self._last_log
        descriptor = self._log_file.fileno()
        text = os.pread(descriptor, os.fstat(descriptor).st_size, 0).decode(errors="replace")
        status = self._process.poll() if self._process and self._addresses else None
        return text if status is None else f"{text}The node has ended with status {status}.\n"

    def start(self) -> Cluster:
        """Returns when the node is ready and the topics exist. Raises `ClusterError` with the node's log otherwise."""
        if self._process is not None:
            raise ClusterError("the cluster is already running; call stop() first, or create another Cluster")
        try:
            self._addresses = self._read_addresses(self._spawn())
            # A misspelled config would otherwise go unnoticed in a test that passes.
            for line in self.log.splitlines():
                if line.startswith("warning: "):
                    warnings.warn(f"Apus: {line.removeprefix('warning: ')}", stacklevel=2)
        except BaseException:
            self.stop()
            raise
        return self

    def stop(self) -> None:
        """Ends the node and removes its data. Does nothing if the cluster does not run."""
        process, self._process = self._process, None
        directory = self._addresses.get("directory")
        self._addresses = {}
        try:
            if process is not None:
                self._end(process)
        finally:
            # A node that was killed has not removed it.
            if directory is not None:
                shutil.rmtree(directory, ignore_errors=True)
            if self._log_file is not None:
                self._last_log = self.log
                self._log_file.close()
                self._log_file = None

    def __enter__(self) -> Cluster:  # noqa: PYI034 (Python 3.9 lacks `Self`)
        return self.start()

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def _reported(self, name: str) -> str:
        if not self._addresses:
            raise ClusterError("the cluster is not running; use it in a `with` statement, or call start()")
        return self._addresses[name]

    def _spawn(self) -> subprocess.Popen[bytes]:
        # A file without a name cannot be left behind, and unlike a pipe it never blocks the node.
        self._log_file = tempfile.TemporaryFile()  # noqa: SIM115 (`stop` closes it)
        try:
            # In its own session, the node survives a Ctrl-C that is meant for a debugger.
            self._process = subprocess.Popen(
                self._command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=self._log_file, bufsize=0,
                start_new_session=True)
        except OSError as error:
            raise ClusterError(
                f"cannot run {self._command[0]}: {error.strerror}; install the wheel of Apus, "
                "and check the argument `program` and the variable APUS") from None
        return self._process

    def _read_addresses(self, process: subprocess.Popen[bytes]) -> dict[str, str]:
        assert process.stdout is not None
        deadline = time.monotonic() + self._timeout
        line = b""
        with selectors.DefaultSelector() as selector:
            selector.register(process.stdout, selectors.EVENT_READ)
            while not line.endswith(b"\n"):
                if not selector.select(deadline - time.monotonic()):
                    raise self._failure(f"was not ready after {self._timeout} s; on a slow machine, raise `timeout`")
                chunk = process.stdout.read(4096)
                if not chunk:
                    self._end(process)
                    raise self._failure(f"has ended with status {process.returncode} before it was ready")
                line += chunk
        try:
            return {name: str(value) for name, value in json.loads(line).items()}
        except (ValueError, AttributeError):
            raise self._failure(f"has printed {line!r} instead of its addresses; is this program Apus?") from None

    def _failure(self, problem: str) -> ClusterError:
        return ClusterError(f"{self._command[0]} dev {problem}\n{self.log}".rstrip())

    def _end(self, process: subprocess.Popen[bytes]) -> None:
        try:
            process.terminate()
            process.wait(self._timeout)
        except subprocess.TimeoutExpired:
            pass  # The next lines kill it, as they do after a Ctrl-C during the wait.
        finally:
            process.kill()
            process.wait()
            if process.stdout is not None:
                process.stdout.close()


def partitions_by_topic(topics: Mapping[str, int] | Iterable[str]) -> dict[str, int | None]:
    """A topic without a number gets the broker's default."""
    if isinstance(topics, Mapping):
        return dict(topics)
    return dict.fromkeys([topics] if isinstance(topics, str) else topics)


def _config_text(value: object) -> str:
    if isinstance(value, (list, tuple)):
        return ",".join(map(_config_text, value))
    return str(value).lower() if isinstance(value, bool) else str(value)
