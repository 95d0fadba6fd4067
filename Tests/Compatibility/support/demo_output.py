"""The ports of `apus demo-secure`, and the commands that it prints."""


PORTS = [9101, 9102, 9103, 9104, 9201, 9202, 9203, 9204, 9301, 9302, 9303, 9304]


def commands(text, title):
    """The commands printed below the line that starts with `title`."""
    lines = text.splitlines()
    first = next(index for index, line in enumerate(lines) if line.startswith(title)) + 1
    end = lines.index("", first)
    return [line.strip() for line in lines[first:end]]
