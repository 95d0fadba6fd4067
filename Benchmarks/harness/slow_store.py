"""An object store that answers each request 30 ms late: MinIO if it is installed, and otherwise a directory."""

import contextlib
import os
import shutil
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from .cluster import Cluster, free_ports

DELAY = 0.030
LINGER = 0.250
KEY, SECRET = "benchmark", "benchmark-secret"


def relay(client: socket.socket, port: int) -> None:
    """Delays the first bytes of each request. The kernel moves the bytes, so that this costs little CPU."""
    answered = threading.Event()
    answered.set()

    def pump(source: socket.socket, target: socket.socket) -> None:
        out, into = os.pipe()
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError):
            while count := os.splice(source.fileno(), into, 1 << 20):
                if source is not client:
                    answered.set()
                elif answered.is_set():
                    answered.clear()
                    time.sleep(DELAY)
                while count:
                    count -= os.splice(out, target.fileno(), count)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
        os.close(out)
        os.close(into)

    with client, socket.create_connection(("127.0.0.1", port)) as server:
        back = threading.Thread(target=pump, args=(server, client), daemon=True)
        back.start()
        pump(client, server)
        back.join()


def accept(listener: socket.socket, port: int) -> None:
    with contextlib.suppress(OSError):
        while True:
            threading.Thread(target=relay, args=(listener.accept()[0], port), daemon=True).start()


def is_ready(port: int) -> bool:
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as connection:
        connection.sendall(b"GET /minio/health/cluster HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n")
        return b" 200 " in connection.recv(100)
    return False


@contextlib.contextmanager
def minio(folder: Path) -> Iterator[str]:
    """Runs MinIO behind the delay, and yields the configs for it."""
    (folder / "bucket").mkdir()
    [port] = free_ports(1)
    environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET,
                   "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off"}
    process = subprocess.Popen(["minio", "server", "--address", f"127.0.0.1:{port}", str(folder)], env=environment,
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        while not is_ready(port):
            if process.poll() is not None:
                raise RuntimeError(f"MinIO has exited with {process.returncode}")
            time.sleep(0.05)
        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=accept, args=(listener, port), daemon=True).start()
            yield (f"apus.cloud.store=s3://bucket\napus.cloud.s3.endpoint=http://127.0.0.1:{listener.getsockname()[1]}\n"
                   f"apus.cloud.s3.region=us-east-1\napus.cloud.s3.access.key.id={KEY}\napus.cloud.s3.secret.access.key={SECRET}\n")
            listener.shutdown(socket.SHUT_RDWR)
    finally:
        process.kill()
        process.wait()


def name() -> str:
    return "MinIO" if shutil.which("minio") else "a directory"


class Stored:
    """A running cluster with a store, and its metrics."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster

    def configure(self, node: int, line: str) -> None:
        with (self.cluster.directory / str(node) / "server.properties").open("a") as file:
            file.write(line + "\n")

    def metric(self, start: str) -> float:
        """The sum of all series of all nodes whose lines begin in this way."""
        return float(sum(self.cluster.series(start)))


@contextlib.contextmanager
def stored(make: Callable[..., Cluster], extra: str = "") -> Iterator[Stored]:
    """Starts a cluster with a new store."""
    with contextlib.ExitStack() as stack:
        cluster = make(metrics=True)
        folder = cluster.directory.with_name("store")
        folder.mkdir(parents=True)
        stack.callback(shutil.rmtree, folder, ignore_errors=True)
        if shutil.which("minio"):
            where = stack.enter_context(minio(folder))
        else:
            library = Path(cluster.program[0]).with_name("libapus-fault-disk.so")
            if not library.exists():
                raise RuntimeError(f"{library} does not exist; `make release` builds it")
            (folder / ".faults").write_text(f"slow-store {DELAY * 1000:.0f}\n")
            cluster.environment |= {"LD_PRELOAD": str(library), "APUS_FAULT_DISK": str(folder / ".faults"),
                                    "APUS_FAULT_DISK_PREFIX": str(folder), "APUS_FAULT_DISK_STORE": str(folder)}
            where = f"apus.cloud.store={folder}\n"
        cluster.properties = f"{where}apus.cloud.linger.ms={LINGER * 1000:.0f}\nremote.log.manager.task.interval.ms=1000\n{extra}"
        stack.enter_context(cluster)
        cluster.format()
        cluster.start()
        yield Stored(cluster)
