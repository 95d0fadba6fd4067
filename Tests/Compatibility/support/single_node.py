"""A cluster of one node."""

import contextlib
import subprocess

from cluster import free_port, wait_until
from wire import lead_or_none


class SingleNode:
    """A combined node that is killed repeatedly."""

    def __init__(self, program, folder, port, extra):
        self.program, self.folder, self.port = program, folder, port
        lines = ["process.roles=broker,controller", "node.id=1", f"controller.quorum.voters=1@127.0.0.1:{port + 1}",
                 f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1}",
                 "controller.listener.names=CONTROLLER", f"log.dirs={folder}/data", *extra]
        (folder / "server.properties").write_text("\n".join(lines) + "\n")
        identifier = subprocess.run([program, "storage", "random-uuid"], check=True, capture_output=True,
                                    text=True).stdout.strip()
        subprocess.run([program, "storage", "format", "-t", identifier, "-c", folder / "server.properties"],
                       check=True, capture_output=True)

    def start(self):
        with open(self.folder / "server.log", "ab") as log:
            self.process = subprocess.Popen([self.program, "server", self.folder / "server.properties"], stdout=log,
                                            stderr=log, stdin=subprocess.DEVNULL)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def dump(self):
        """Checks every segment with its indexes, and every snapshot and checkpoint file."""
        files = [str(file) for file in sorted((self.folder / "data").glob("killed-0/*")) if file.is_file()]
        return subprocess.run([self.program, "dump-log", "--deep", *files], capture_output=True, text=True, timeout=60,
                              check=False)


@contextlib.contextmanager
def serving(node):
    node.start()
    try:
        wait_until(lambda: lead_or_none(node.port), 10, f"the node serves; see {node.folder}")
        yield node
    finally:
        node.kill()


def secured_node(apus, folder, protocol, lines):
    """A node with a further listener on its port + 2."""
    port = free_port()
    return SingleNode(apus, folder, port, [
        f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1},{protocol}://127.0.0.1:{port + 2}",
        f"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,{protocol}:{protocol}", *lines])
