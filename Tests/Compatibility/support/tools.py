"""The programs and libraries that some tests need and a machine may lack. outcomes.py reports the missing ones."""

import importlib
import shutil
import subprocess
from typing import NamedTuple

import call_counts
import kerberos
import pytest
from cluster import KAFKA, PROGRAM, kafka_home

SETUP = "run `make setup`"


class Tool(NamedTuple):
    name: str
    remedy: str
    is_installed: bool

    @property
    def reason(self):
        return f"need {self.name}; {self.remedy}"

    @property
    def mark(self):
        return pytest.mark.skipif(not self.is_installed, reason=self.reason)

    def require(self):
        """Skips the running test, or all tests of the running fixture, if the tool is missing."""
        if not self.is_installed:
            pytest.skip(self.reason)


def program(name, remedy=SETUP):
    return Tool(name, remedy, shutil.which(name) is not None)


def can_import(package):
    try:
        importlib.import_module(package)
    except ImportError:
        return False
    return True


JAVA = Tool("Java", "install a JDK, 17 or later", shutil.which("javac") is not None)
APACHE_KAFKA = Tool("Apache Kafka", "set KAFKA_HOME to the directory of Kafka 4.3", KAFKA.exists())
MIRROR_MAKER = Tool("MirrorMaker 2", "add connect-mirror to $KAFKA_HOME/libs", any(kafka_home().glob("*/connect-mirror-[0-9]*.jar")))
JAVA_CLIENTS = Tool("the Java clients of several releases", "put the jars of each in $KAFKA_HOME/clients/RELEASE",
                    (kafka_home() / "clients").exists())
KDC = Tool("a Kerberos KDC", SETUP, not kerberos.MISSING)
GSSAPI = Tool("the Python package gssapi", SETUP, can_import("gssapi"))
CHROMIUM = program("chromium-headless-shell")
NGINX = program("/usr/sbin/nginx")
GLEWLWYD = program("glewlwyd")
PROMTOOL = program("promtool")
ALERTMANAGER = program("prometheus-alertmanager")
GO = program("go", "install golang-go")
SS = program("ss", "install iproute2")
SYSTEMD = program("systemd-analyze", "install systemd")
MOUNTS = Tool("a mount namespace", "run the tests as root",
              subprocess.run("unshare --mount true", shell=True, capture_output=True, check=False).returncode == 0)
FAULT_DISK = Tool("libapus-fault-disk.so beside the program", "run `swift build --product apus-fault-disk`",
                  PROGRAM.with_name("libapus-fault-disk.so").exists())
SOURCE_ADDRESS = Tool("libapus-source-address.so beside the program", "run `swift build --product apus-source-address`",
                      PROGRAM.with_name("libapus-source-address.so").exists())
CALL_COUNTS = Tool("libapus-call-counts.so beside the program", "run `swift build --product apus-call-counts`",
                   call_counts.LIBRARY.exists())

ALL = [value for value in list(globals().values()) if isinstance(value, Tool)]


def needs(*tools):
    """Skips a test for the first of these tools that is missing."""
    return next((tool for tool in tools if not tool.is_installed), tools[0]).mark


needs_kafka = needs(APACHE_KAFKA, JAVA)
needs_java_clients = needs(APACHE_KAFKA, JAVA, JAVA_CLIENTS)
