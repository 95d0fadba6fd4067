"""Keeps a run from passing unnoticed without its tests: reports missing tools, and fails if no test has run."""

import collections
import os

import pytest
import tools


def missing_tool(report):
    """The tool for whose lack a test was skipped, if any."""
    if not report.skipped or not isinstance(report.longrepr, tuple):
        return None
    return next((tool for tool in tools.ALL if report.longrepr[2].endswith(tool.reason)), None)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport():
    report = yield
    if os.environ.get("CI") == "true" and (tool := missing_tool(report)):
        report.outcome = "failed"
        report.longrepr = f"{tool.name} is missing, and with CI=true no test is skipped for that; {tool.remedy}"
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_sessionfinish(session):
    """Prints below the summary of pytest. With several processes, the first one has the reports of all."""
    yield
    config = session.config
    if hasattr(config, "workerinput") or config.option.collectonly:
        return
    terminal = config.pluginmanager.get_plugin("terminalreporter")
    missing = collections.Counter(filter(None, map(missing_tool, terminal.stats.get("skipped", []))))
    lines = [f"skipped: {count} client tests {tool.reason}" for tool, count in sorted(missing.items())]
    for line in lines:
        terminal.write_line(line)
    if path := os.environ.get("SKIPPED_LOG"):
        with open(path, "a") as log:
            log.writelines(f"{line}\n" for line in lines)
    if session.exitstatus == pytest.ExitCode.OK and terminal.stats.get("skipped") and not terminal.stats.get("passed"):
        terminal.write_line("no test has run: all selected tests were skipped", red=True)
        session.exitstatus = pytest.ExitCode.NO_TESTS_COLLECTED
