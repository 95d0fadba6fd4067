"""The threads of a soak run, with what they have done and what has failed."""

import collections
import itertools
import threading
import time
import traceback


class Crew:
    """Runs work in threads until `stop`. An exception ends only one turn, and fails the run."""

    def __init__(self):
        self.problems = []
        self.done = collections.Counter()
        self.stopping = threading.Event()
        self._threads = []
        self._lock = threading.Lock()

    def report(self, problem):
        line = f"{time.strftime('%H:%M:%S')} {problem}"
        self.problems.append(line)
        print(line, flush=True)

    def count(self, what):
        with self._lock:
            self.done[what] += 1

    def start(self, name, work, *arguments):
        thread = threading.Thread(target=self._attempt, args=(name, work, *arguments), daemon=True)
        thread.start()
        self._threads.append(thread)

    def repeat(self, name, seconds, work):
        """Calls `work` with the number of the turn. A turn waits for the one before."""
        self.start(name, self._pace, seconds, lambda turn: self._attempt(name, work, turn))

    def launch(self, name, seconds, work):
        """Like `repeat`, but each turn has its own thread. So a busy machine has as many turns as an idle one."""
        self.start(name, self._pace, seconds, lambda turn: self.start(f"{name} {turn}", work, turn))

    def stop(self):
        """Waits for the turns that have begun."""
        self.stopping.set()
        while self._threads:
            self._threads.pop(0).join()

    def _pace(self, seconds, work):
        start = time.monotonic()
        for turn in itertools.count():
            if self.stopping.wait(start + turn * seconds - time.monotonic()):
                return
            work(turn)

    def _attempt(self, name, work, *arguments):
        try:
            work(*arguments)
        except Exception:  # noqa: BLE001 (it is reported)
            self.report(f"{name}: {traceback.format_exc(limit=-3)}")
