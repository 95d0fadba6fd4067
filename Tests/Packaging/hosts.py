"""Hosts with their own root directory, network and processes, in place of machines and containers. They need root."""

import contextlib
import itertools
import os
import pathlib
import shlex
import shutil
import signal
import subprocess

from cluster import ROOT, wait_until

# A user without privileges. It has no home directory, and cannot write the working directory.
GUEST = "65534:65534"
# A Python program that prints the page at its argument.
GET = "import sys, urllib.request; print(urllib.request.urlopen(sys.argv[1]).read().decode())"


def attempt(*words, **options):
    return subprocess.run(words, capture_output=True, text=True, check=False, **options)


def succeed(*words, **options):
    """Runs a command on this machine, and returns its output."""
    done = attempt(*words, **options)
    assert done.returncode == 0, f"{words}: {done.stdout[-4000:]}{done.stderr[-4000:]}"
    return done.stdout


def make(*words, **options):
    return succeed("make", "--silent", "-C", ROOT, *words, **options)


class Namespace:
    """A network namespace without a route to this machine. It ends with the test process."""

    def __init__(self):
        self.holder = subprocess.Popen(["unshare", "--net", "--uts", "sh", "-c", "echo; exec cat"],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.holder.stdout.readline(), "cannot create a network namespace"
        self.enter = ["nsenter", "--target", str(self.holder.pid), "--net", "--uts"]
        self.ip("link set lo up")

    def ip(self, *commands):
        succeed(*self.enter, "ip", "-batch", "-", input="\n".join(commands) + "\n")

    def close(self):
        if self.holder.returncode is None:
            self.holder.communicate()


class Process:
    """The first process of a PID namespace. The others end with it."""

    def __init__(self, words, log):
        self.log = log
        with log.open("wb") as file:
            self.parent = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=file, stderr=file)

    @property
    def output(self):
        return self.log.read_text()

    @property
    def is_running(self):
        return self.parent.poll() is None

    def send(self, number):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            children = pathlib.Path(f"/proc/{self.parent.pid}/task/{self.parent.pid}/children").read_text()
            for child in children.split():
                os.kill(int(child), number)

    def stop(self, number=signal.SIGTERM):
        """Returns the exit status."""
        if self.is_running:
            self.send(number)
        return self.parent.wait(180)

    def wait_for(self, condition, what):
        wait_until(lambda: not self.is_running or condition(), 30, f"{what}; see {self.log}", 0.2)
        assert self.is_running, self.output


class Host(Namespace):
    """`mounts` maps paths in `root` to files and directories of this machine."""

    def __init__(self, root, folder, name="localhost", mounts=None, is_read_only=False):
        super().__init__()
        self.root, self.folder, self.name, self.processes = root, folder, name, []
        devices = {f"/dev/{device}": f"/dev/{device}" for device in ("null", "urandom")}
        self.preparation = [["mount", "--bind", *(["-o", "ro"] if is_read_only else []), root, root]]
        self.preparation += self.bind(devices | (mounts or {}))
        (root / "proc").mkdir(exist_ok=True)
        self.preparation += [["mount", "-t", "proc", "proc", root / "proc"], ["hostname", name]]

    def bind(self, mounts):
        for path, source in mounts.items():
            target = self.root / path[1:]
            if not target.exists():
                target.parent.mkdir(parents=True, exist_ok=True)
                target.mkdir(exist_ok=True) if os.path.isdir(source) else target.touch()
            yield ["mount", "--bind", source, target]

    def start(self, words, user="0:0", environment=None, group=None, mounts=None):
        """`group` and `mounts` add to those of the user and the host."""
        variables = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"} | (environment or {})
        command = ["exec", "env", "-i", *(f"{name}={value}" for name, value in variables.items()),
                   shutil.which("chroot"), f"--userspec={user}", *([f"--groups={group}"] if group else []), self.root, *words]
        script = " && ".join(shlex.join(map(str, step)) for step in [*self.preparation, *self.bind(mounts or {}), command])
        log = self.folder / f"{self.name}-{len(self.processes)}.log"
        self.processes.append(Process([*self.enter, "unshare", "--mount", "--pid", "--fork", "sh", "-c", script], log))
        return self.processes[-1]

    def attempt(self, words, **options):
        """Returns the exit status, and the output together with the errors."""
        process = self.start(words, **options)
        return process.parent.wait(600), process.output

    def run(self, words, **options):
        status, output = self.attempt(words, **options)
        assert status == 0, f"{words}: {output}"
        return output

    def shell(self, script, **options):
        return self.run(["sh", "-ec", script], **options)

    def close(self):
        for process in self.processes:
            process.stop(signal.SIGKILL)
        super().close()


class Network(Namespace):
    """A bridge between hosts, whose names are in the file `names`."""

    def __init__(self, folder):
        super().__init__()
        self.names, self.hosts = folder / "hosts", []
        self.numbers, self.addresses = itertools.count(1), {"localhost": "127.0.0.1"}
        self.names.touch()
        self.ip("link add switch type bridge", "link set switch up")

    def connect(self, host):
        self.hosts.append(host)
        port = f"port{len(self.hosts)}"
        self.ip(f"link add {port} type veth peer name eth0 netns {host.holder.pid}", f"link set {port} master switch up")
        host.ip("link set eth0 up")

    def assign(self, host, names):
        """Gives the host an address that has not been used, as a new pod gets one, and points the names at it."""
        address = f"192.0.2.{next(self.numbers)}"
        host.ip("address flush dev eth0", f"address add {address}/24 dev eth0")
        self.addresses[" ".join(names)] = address
        self.names.write_text("".join(f"{address} {names}\n" for names, address in self.addresses.items()))

    def close(self):
        for host in self.hosts:
            host.close()
        super().close()
