"""The program offers every interface in interfaces.txt, and the list has every interface of the program."""

import pytest
from interfaces import is_retired, listed, offered, released, upgrade_steps


@pytest.fixture(scope="module")
def found(apus, tmp_path_factory):
    return offered(apus, tmp_path_factory.mktemp("interfaces"))


def test_no_interface_is_gone(found):
    gone = sorted(listed() - found)
    assert not gone, "users rely on these; restore them, or give them an upgrade step and remove their lines:\n" + "\n".join(gone)


def test_a_line_goes_only_with_an_upgrade_step():
    if (before := released()) is None:
        pytest.skip("this clone lacks the commit of the previous release")
    steps = upgrade_steps()
    gone = sorted(line for line in before - listed() if not is_retired(line, steps))
    assert not gone, "name these under 'Upgrade steps:' in CHANGELOG.md:\n" + "\n".join(gone)


@pytest.mark.parametrize("line, expected", [
    ("command apus old", True), ("command apus old list", True), ("option apus old --all", True), ("command apus older", False),
    ("option apus topics list --raw VALUE", True), ("command apus topics list", False), ("option apus topics list --json", False),
    ("config topic a.b", True), ("config topic a.b.c", False), ("metric apus_x label topic", True), ("metric apus_y gauge", False)])
def test_a_step_retires_only_what_it_names(line, expected):
    assert is_retired(line, "- `apus old`, `apus topics list --raw`, `a.b` and `apus_x` are gone. Use `apus`.") == expected


def test_new_interfaces_are_listed(found):
    new = sorted(found - listed())
    assert not new, "run 'make interfaces' to add these:\n" + "\n".join(new)
