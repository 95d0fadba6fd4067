"""The workflow of a release, which only GitHub can run, and the script that has its logic."""

import json
import platform
import subprocess
import tarfile

from cluster import ROOT
from hosts import succeed

SCRIPT = ROOT / "packaging" / "release.sh"


def test_actionlint_accepts_the_workflow(environment):
    succeed("actionlint", ROOT / ".github" / "workflows" / "release.yml", env=environment)


def test_a_release_has_four_files_and_their_checksums(apus, tmp_path):
    version = succeed(apus, "--version").split()[1]
    architecture, machine = succeed("dpkg", "--print-architecture").strip(), platform.machine()
    succeed("unshare", "--net", SCRIPT, apus, tmp_path, f"v{version}")
    [wheel] = tmp_path.glob(f"apus-{version}-py3-none-manylinux_*_{machine}.whl")
    image, sums = f"apus-{version}-image-{architecture}.tar.gz", f"SHA256SUMS-{architecture}"
    files = {f"apus_{version}_{architecture}.deb", f"apus-{version}-linux-{machine}.tar.gz", wheel.name, image}
    assert {path.name for path in tmp_path.iterdir()} == files | {sums}
    assert set(succeed("sha256sum", "--check", sums, cwd=tmp_path).splitlines()) == {f"{name}: OK" for name in files}
    with tarfile.open(tmp_path / image) as archive:
        [manifest] = json.load(archive.extractfile("manifest.json"))
    assert {tag.split("/")[-1] for tag in manifest["RepoTags"]} == {f"apus:{version}"}


def test_a_tag_of_another_version_is_refused(apus, tmp_path):
    done = subprocess.run([SCRIPT, apus, tmp_path, "v0.0.1"], capture_output=True, text=True, check=False)
    assert (done.returncode, list(tmp_path.iterdir())) == (1, [])
    assert "the tag is v0.0.1, but the program has the version" in done.stderr
