"""scripts/previous_release.sh, with a compiler that only copies the program of the sources."""

import re

import pytest
from small_repository import ROOT, Repository

SCRIPT = "scripts/previous_release.sh"
TEXT = (ROOT / SCRIPT).read_text()
VERSION = re.search(r"^version=(.*)", TEXT, re.MULTILINE)[1]


@pytest.fixture
def repository(tmp_path):
    """The release is a commit whose program prints its version."""
    repository = Repository(tmp_path / "origin")
    repository.write(".gitignore", "/.local/\n")
    repository.stand_in("scripts/setup.sh", "true")
    repository.stand_in("swift", 'echo compiled; cd "$3"; mkdir -p .build/debug; test -z "$BROKEN" && cp program .build/debug/apus')
    repository.run("git", "init")
    repository.stand_in("program", f"echo {VERSION}")
    repository.commit()
    [commit] = repository.run("git", "rev-parse", "HEAD")[1]
    repository.write(SCRIPT, re.sub(r"commit=[0-9a-f]{40}", f"commit={commit}", TEXT))
    repository.commit()
    return repository


def files(repository):
    releases = repository.path / ".local/releases"
    return sorted(str(path.relative_to(releases)) for path in releases.glob("*/*"))


def test_it_has_the_previous_release_of_the_changelog():
    assert VERSION == re.findall(r"^## (.*)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)[1]


def test_the_program_is_built_once_from_its_commit_and_nothing_else_stays(repository):
    status, lines = repository.run(SCRIPT)
    assert (status, lines.count("compiled")) == (0, 1)
    assert files(repository) == [f"{VERSION}/apus"]
    assert repository.run(f".local/releases/{VERSION}/apus")[1] == [VERSION]
    assert repository.run(SCRIPT) == (0, [])


def test_a_failed_build_leaves_nothing(repository):
    assert (repository.run(SCRIPT, BROKEN="yes")[0], files(repository)) == (1, [])


def test_a_shallow_clone_is_told_how_to_get_the_commits(repository, tmp_path):
    repository.run("git", "clone", "--depth", "1", repository.path.as_uri(), tmp_path / "clone")
    clone = Repository(tmp_path / "clone")
    assert clone.run(SCRIPT) == (
        1, [f"previous release: this clone is shallow and lacks the commit of {VERSION}; run `git fetch --unshallow`"])
    clone.run("git", "fetch", "--unshallow")
    assert clone.run(SCRIPT)[0] == 0
