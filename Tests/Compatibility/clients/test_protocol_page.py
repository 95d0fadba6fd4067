"""docs/reference/protocol.md contains the same versions as the ApiVersions responses of running nodes."""

from cluster import ROOT
from subscriptions import subscribed
from wire import advertised


def test_the_page_lists_what_is_served(cluster):
    with subscribed(cluster, "page", {"match": "client_id=none"}):
        listeners = {"broker": advertised(cluster.port), "controller": advertised(cluster.port + 100)}
    told, served = {}, {}
    for line in (ROOT / "docs" / "reference" / "protocol.md").read_text().splitlines():
        cells = [cell.strip() for cell in line.split("|")[1:-1]]
        if len(cells) == 6 and cells[0].isdigit():
            told[int(cells[0])] = cells[5]
    for key in told:
        parts = []
        for name, apis in listeners.items():
            if key in apis:
                low, high = apis[key]
                parts.append(f"{name} {low}" if low == high else f"{name} {low}-{high}")
        served[key] = ", ".join(parts)
    assert told == served
    assert all(set(apis) <= set(told) for apis in listeners.values())
