"""The table and the verdict of `Tests/Growth`."""

import runpy
import types

import pytest
from small_repository import ROOT

growth = types.SimpleNamespace(**runpy.run_path(str(ROOT / "Tests/Growth/rows.py")))
ROWS = [row for rows in growth.sections(growth.TABLE.read_text()).values() for row in rows]


def test_every_command_and_route_has_a_budget_or_an_exemption() -> None:
    assert growth.missing(ROWS) == []


@pytest.mark.parametrize("call, name", [
    ("apus topics delete ", "apus topics delete"), ("GET topics/wide/partitions?", "GET /apus/v1/topics/{topic}/partitions"),
    ("GET /v3/clusters/$cluster_id/topics/t0/configs", "GET /v3/clusters/{cluster_id}/topics/{topic_name}/configs")])
def test_a_similar_row_does_not_stand_for_a_missing_one(call: str, name: str) -> None:
    assert name in growth.missing([row for row in ROWS if not row.call.startswith(call)])


@pytest.mark.parametrize("small, large, excess", [
    (30_000, 120_000, None), (30_000, 130_000, "111 allocations for each item, and the budget is 100"),
    (400, 40_000, "100 times the allocations for 10 times the items"), (0, 1500, None)])
def test_a_count_may_grow_linearly_within_its_budget(small: int, large: int, excess: str | None) -> None:
    assert growth.Row(1, "100", "GET topics", is_refused=False).excess(small, large, size=100) == excess


def test_adjusting_changes_only_the_budgets() -> None:
    text = "[a]\n# Why.\n5     !GET a\n        {}\ndo    GET b\n70    GET c\n"
    first, _, last = growth.sections(text)["a"]
    assert growth.adjusted(text, {first: 1234, last: -3}) == "[a]\n# Why.\n1900  !GET a\n        {}\ndo    GET b\n0     GET c\n"
