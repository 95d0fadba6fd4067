"""The command `apus`. The program replaces this process, so it has the caller as its parent and gets its signals."""

import os
import signal
import sys

from .cluster import BUNDLED_PROGRAM


def main() -> None:
    # Python ignores these signals, and the program would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    try:
        os.execv(BUNDLED_PROGRAM, [str(BUNDLED_PROGRAM), *sys.argv[1:]])
    except OSError as error:
        sys.exit(f"apus: cannot run {BUNDLED_PROGRAM}: {error.strerror}; "
                 "install the wheel again, on a file system that allows programs")


if __name__ == "__main__":
    main()
