"""The Apache Kafka in $KAFKA_HOME, and the scripts in scripts/kafka that run it."""

import contextlib
import hashlib
import os
import pathlib

ROOT = pathlib.Path(__file__).resolve().parents[3]
SCRIPTS = ROOT / "scripts" / "kafka"


def kafka_home():
    """The directory of Apache Kafka. Without $KAFKA_HOME, it is a path that does not exist."""
    home = os.environ.get("KAFKA_HOME")
    return pathlib.Path(home).resolve() if home else pathlib.Path("$KAFKA_HOME")


def kafka_launcher():
    """The path of `bin/kafka`, with `kafka-cluster` beside it. Without $KAFKA_HOME, it does not exist.

    It is in a directory of links to the scripts and to Kafka's jars, so the scripts work in any environment.
    """
    home = kafka_home()
    if not home.is_absolute():
        return home / "libs" / "kafka-tools-*.jar"
    if not any(home.glob("libs/kafka-tools-*.jar")):
        raise FileNotFoundError(f"KAFKA_HOME is {home}, which has no libs/kafka-tools-*.jar; correct or unset it")
    links = ROOT / ".local" / "kafka" / hashlib.sha256(os.fsencode(home)).hexdigest()[:12]
    links.mkdir(parents=True, exist_ok=True)
    targets = {name: os.path.relpath(SCRIPTS / name, links.resolve()) for name in ("bin", "config", "tools.txt")}
    for name, target in {**targets, "libs": home / "libs"}.items():
        # Another test process may create the same link.
        with contextlib.suppress(FileExistsError):
            (links / name).symlink_to(target)
    return links / "bin" / "kafka"


def kafka_tool_classes():
    """The main classes of Kafka's tools by name."""
    lines = (SCRIPTS / "tools.txt").read_text().splitlines()
    return dict(line.split() for line in lines if not line.startswith("#"))
