"""The program offers every interface in interfaces.txt, and the list has every interface of the program."""

import pytest
from interfaces import listed, offered


@pytest.fixture(scope="module")
def found(apus, tmp_path_factory):
    return offered(apus, tmp_path_factory.mktemp("interfaces"))


def test_no_interface_is_gone(found):
    gone = sorted(listed() - found)
    assert not gone, "users rely on these:\n" + "\n".join(gone)


def test_new_interfaces_are_listed(found):
    new = sorted(found - listed())
    assert not new, "run 'make interfaces' to add these:\n" + "\n".join(new)
