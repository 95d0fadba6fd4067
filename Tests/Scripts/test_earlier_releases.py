"""scripts/earlier_releases.sh, with a compiler that only copies the program of the sources."""

import re

import pytest
from small_repository import ROOT, Repository

SCRIPT = "scripts/earlier_releases.sh"
RELEASE = re.compile(r"^ +([\d.]+)=[0-9a-f]{40}$", re.MULTILINE)
TEXT = (ROOT / SCRIPT).read_text()
VERSIONS = RELEASE.findall(TEXT)


@pytest.fixture
def repository(tmp_path):
    """Each release is a commit whose program prints its version."""
    repository = Repository(tmp_path / "origin")
    repository.write(".gitignore", "/.local/\n")
    repository.stand_in("scripts/setup.sh", "true")
    repository.stand_in("swift", 'echo compiled; cd "$3"; mkdir -p .build/debug; test -z "$BROKEN" && cp program .build/debug/apus')
    repository.run("git", "init")
    commits = {}
    for version in VERSIONS:
        repository.stand_in("program", f"echo {version}")
        repository.commit()
        [commits[version]] = repository.run("git", "rev-parse", "HEAD")[1]
    repository.write(SCRIPT, RELEASE.sub(lambda line: f"{line[1]}={commits[line[1]]}", TEXT))
    repository.commit()
    return repository


def files(repository):
    releases = repository.path / ".local/releases"
    return sorted(str(path.relative_to(releases)) for path in releases.glob("*/*"))


def test_it_has_every_earlier_release_of_the_changelog():
    assert VERSIONS[::-1] == re.findall(r"^## (.*)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)[1:]


def test_each_program_is_built_once_from_its_commit_and_nothing_else_stays(repository):
    status, lines = repository.run(SCRIPT)
    assert (status, lines.count("compiled")) == (0, len(VERSIONS))
    assert files(repository) == [f"{version}/apus" for version in VERSIONS]
    assert [repository.run(f".local/releases/{version}/apus")[1][0] for version in VERSIONS] == VERSIONS
    assert repository.run(SCRIPT) == (0, [])


def test_a_failed_build_leaves_nothing(repository):
    assert (repository.run(SCRIPT, BROKEN="yes")[0], files(repository)) == (1, [])


def test_a_shallow_clone_is_told_how_to_get_the_commits(repository, tmp_path):
    repository.run("git", "clone", "--depth", "1", repository.path.as_uri(), tmp_path / "clone")
    clone = Repository(tmp_path / "clone")
    assert clone.run(SCRIPT) == (
        1, ["earlier releases: this clone is shallow and lacks the commit of 0.1.0; run `git fetch --unshallow`"])
    clone.run("git", "fetch", "--unshallow")
    assert clone.run(SCRIPT)[0] == 0
