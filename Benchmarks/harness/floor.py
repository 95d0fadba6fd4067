"""The program in `Floor/server.c`, which shows what small requests cost in the kernel alone."""

import subprocess
import tempfile
from pathlib import Path

from .cluster import cpu_seconds

SOURCE = Path(__file__).parent.parent / "Floor" / "server.c"


class Floor:
    """Runs `count` processes of the program."""

    def __init__(self, count):
        with tempfile.TemporaryDirectory() as folder:
            program = Path(folder) / "floor"
            subprocess.run(["cc", "-O2", "-o", program, SOURCE], check=True)
            self.processes = [subprocess.Popen([program], stdout=subprocess.PIPE) for _ in range(count)]
            self.ports = [int(process.stdout.readline()) for process in self.processes]

    def cpu_seconds(self):
        return sum(map(cpu_seconds, self.processes))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.communicate()
