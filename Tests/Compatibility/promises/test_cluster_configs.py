"""Every cluster in cluster-configs/ starts, elects a leader and accepts a record."""

import os
import pathlib
import re
import subprocess

import pytest
from confluent_kafka import Producer

from cluster import ROOT, wait_until

# test_connect.py tests the files of Kafka Connect and MirrorMaker 2.
CONFIGS = sorted(path for path in (ROOT / "cluster-configs").iterdir()
                 if path.is_dir() and path.name not in ("connect", "mirror-maker", "monitoring"))


def client_settings(folder, started_in):
    """The librdkafka settings in the directory of a secured cluster."""
    lines = (folder / "clients" / "librdkafka.conf").read_text().splitlines()
    settings = dict(line.split("=", 1) for line in lines if not line.startswith("#"))
    return settings | {"ssl.ca.location": str(started_in / settings["ssl.ca.location"])}


@pytest.mark.parametrize("folder", CONFIGS, ids=lambda path: path.name)
def test_it_starts(folder, tmp_path, fixed_ports):
    program = pathlib.Path(os.environ.get("APUS", ROOT / ".build" / "debug" / "apus")).resolve()
    files = sorted(folder.glob("*.properties"))
    identifier = subprocess.run([program, "storage", "random-uuid"], check=True, capture_output=True,
                                text=True).stdout.strip()
    nodes = []
    secured = (folder / "prepare.sh").exists()
    if folder.name == "three-zone-cloud":
        (tmp_path / ".local" / folder.name / "store").mkdir(parents=True)
    try:
        if secured:
            subprocess.run([folder / "prepare.sh"], check=True, cwd=tmp_path, capture_output=True,
                           env=dict(os.environ, APUS=str(program)))
        for file in files:
            # Log directories are relative, so a new working directory isolates the test.
            if not secured:
                subprocess.run([program, "storage", "format", "-t", identifier, "-c", file], check=True, cwd=tmp_path,
                               capture_output=True)
            log = open(tmp_path / f"{file.stem}.log", "wb")
            nodes.append(subprocess.Popen([program, "server", file], cwd=tmp_path, stdout=log, stderr=log))
        client = r"(?:PLAINTEXT|ZONE_1)://([^,\n]+)"
        listeners = re.findall(rf"^advertised\.listeners={client}|^listeners={client}",
                               "\n".join(file.read_text() for file in files), re.MULTILINE)
        servers = ",".join(sorted({first or second for first, second in listeners}))
        results = []
        settings = client_settings(folder, tmp_path) if secured else {"bootstrap.servers": servers}
        producer = Producer(settings | {"acks": "all", "allow.auto.create.topics": True})
        producer.produce("first", b"record", on_delivery=lambda error, _: results.append(error))
        wait_until(lambda: (producer.poll(0.1), results)[1], 30, f"a record is acknowledged; see {tmp_path}")
        assert results == [None]
    finally:
        for node in nodes:
            node.terminate()
        codes = [node.wait(40) for node in nodes]
    assert set(codes) == {0}, f"exit codes {codes}; see {tmp_path}"
