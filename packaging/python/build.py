#!/usr/bin/env python3
"""build.py PROGRAM DIR: creates the wheel of a release build in DIR, and prints its path.

It needs only Python's standard library. SOURCE_DATE_EPOCH defaults to the time of the last commit.
"""

import base64
import csv
import hashlib
import io
import os
import platform
import re
import shutil
import stat
import subprocess
import sys
import tempfile
import time
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
# A ZIP archive cannot have an earlier time than 1980.
FIRST_TIME = 315532800

METADATA = """\
Metadata-Version: 2.4
Name: apus
Version: {version}
Summary: A broker that speaks the Kafka protocol, with a pytest fixture that gives each test its own cluster
License: Apache-2.0 for Apus. The bundled libraries have their own licenses; see third-party/packages.txt.
{license_files}
Classifier: Framework :: Pytest
Classifier: Operating System :: POSIX :: Linux
Classifier: Topic :: Software Development :: Testing
Classifier: Typing :: Typed
Requires-Python: >=3.9
Description-Content-Type: text/markdown

This package has the program `apus`, the pytest fixture `apus_cluster`, and the class `apus.Cluster`.
The guide is in the installed file `apus/bundle/share/doc/apus/docs/start/testing.md`.
"""
WHEEL = """\
Wheel-Version: 1.0
Generator: apus {version}
Root-Is-Purelib: false
Tag: {tag}
"""
ENTRY_POINTS = """\
[console_scripts]
apus = apus.__main__:main

[pytest11]
apus = apus.pytest_plugin
"""


def output_of(*words: object) -> str:
    """Exits if the command fails. The command has then printed the reason."""
    done = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"wheel: {words[0]} has failed")
    return done.stdout


def files_in(folder: Path) -> list[Path]:
    """This includes symbolic links to files. A wheel cannot have links, so it gets copies."""
    return sorted(path for path in folder.rglob("*") if path.is_file())


def is_elf(path: Path) -> bool:
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def platform_tag(bundle: Path) -> str:
    """Names the newest version of glibc that a file needs. Source: PEP 600."""
    needs = output_of("readelf", "--version-info", "--wide", *filter(is_elf, files_in(bundle)))
    minors = [int(minor) for minor in re.findall(r"Name: GLIBC_2\.(\d+)", needs)]
    # This version marks packed relocations, which glibc reads since 2.36.
    if "GLIBC_ABI_DT_RELR" in needs:
        minors.append(36)
    return f"manylinux_2_{max(minors)}_{platform.machine()}"


def build_time() -> int:
    if given := os.environ.get("SOURCE_DATE_EPOCH"):
        return int(given)
    if (HERE.parents[1] / ".git").exists():
        return int(output_of("git", "-C", HERE, "log", "-1", "--format=%ct"))
    return int(time.time())


def write_metadata(folder: Path, bundle: Path, version: str, tag: str) -> None:
    documents, licenses = bundle / "share" / "doc" / "apus", folder / "licenses"
    shutil.copytree(documents / "third-party", licenses / "third-party")
    for notice in documents.glob("LICENSE*"):
        shutil.copy(notice, licenses)
    license_files = "\n".join(f"License-File: {path.relative_to(licenses)}" for path in files_in(licenses))
    (folder / "METADATA").write_text(METADATA.format(version=version, license_files=license_files))
    (folder / "WHEEL").write_text(WHEEL.format(version=version, tag=tag))
    (folder / "entry_points.txt").write_text(ENTRY_POINTS)


def write_archive(wheel: Path, package: Path, metadata: Path) -> None:
    """Packs two directories that are side by side, and lists the checksums of their files in RECORD."""
    date = time.gmtime(max(build_time(), FIRST_TIME))[:6]
    record = io.StringIO()
    rows = csv.writer(record, lineterminator="\n")
    with zipfile.ZipFile(wheel, "w") as archive:

        def add(name: str, contents: bytes, mode: int) -> None:
            entry = zipfile.ZipInfo(name, date)
            entry.external_attr = (stat.S_IFREG | mode) << 16
            archive.writestr(entry, contents, zipfile.ZIP_DEFLATED)

        for path in files_in(package) + files_in(metadata):
            name, contents = str(path.relative_to(package.parent)), path.read_bytes()
            add(name, contents, 0o755 if path.stat().st_mode & stat.S_IXUSR else 0o644)
            digest = base64.urlsafe_b64encode(hashlib.sha256(contents).digest()).rstrip(b"=").decode()
            rows.writerow([name, f"sha256={digest}", len(contents)])
        rows.writerow([f"{metadata.name}/RECORD", "", ""])
        add(f"{metadata.name}/RECORD", record.getvalue().encode(), 0o644)


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit("wheel: usage: build.py PROGRAM DIR")
    output = Path(sys.argv[2]).resolve()
    with tempfile.TemporaryDirectory() as scratch:
        package = Path(scratch, "apus")
        bundle = package / "bundle"
        shutil.copytree(HERE / "apus", package, ignore=shutil.ignore_patterns("__pycache__"))
        output_of(HERE.parent / "bundle.sh", sys.argv[1], bundle)
        version = output_of(bundle / "bin" / "apus", "--version").split()[1]
        tag = f"py3-none-{platform_tag(bundle)}"
        metadata = Path(scratch, f"apus-{version}.dist-info")
        write_metadata(metadata, bundle, version, tag)
        wheel = Path(scratch, f"apus-{version}-{tag}.whl")
        write_archive(wheel, package, metadata)
        output.mkdir(parents=True, exist_ok=True)
        print(shutil.move(wheel, output / wheel.name))


if __name__ == "__main__":
    main()
