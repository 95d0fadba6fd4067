"""The examples of docs/start/testing.md."""

import re

from cluster import ROOT

PAGE = (ROOT / "docs" / "start" / "testing.md").read_text()
# The examples that are whole files, by the name that introduces them.
FILES = dict(re.findall(r"Write `([\w.]+)`:\n\n```\w+\n(.*?)^```$", PAGE, re.MULTILINE | re.DOTALL))


def blocks(language):
    return re.findall(rf"^```{language}\n(.*?)^```$", PAGE, re.MULTILINE | re.DOTALL)


def write_files(folder):
    for name, text in FILES.items():
        (folder / name).write_text(text)
