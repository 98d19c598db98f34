"""The adapter between pytest and the tests that are written as steps.

A part is a function that prepares servers and calls `test(name, function, *arguments)` for each step, possibly from
several threads. The names are known only while it runs. So pytest collects the part as one item, and each step is
selected here and gets a report of its own.
"""
import contextlib
import fnmatch
import functools
import os
import pathlib
import random
import re
import threading
import time
import traceback

import pytest

from harness.outcomes import Failure, Skip
from harness.servers import WATCH

LOGS = pathlib.Path(__file__).parents[2] / 'build' / 'logs'


def matches(name, pattern):
    """Only `*` is special. An underscore equals a space, so that a function's name selects its step."""
    return fnmatch.fnmatchcase(name.replace('_', ' '), re.sub(r'[?[]', r'[\g<0>]', pattern.replace('_', ' ')))


def keep_logs(item):
    """Returns the line that tells where they are."""
    folder = LOGS / '-'.join([*re.findall(r'\w+', item.name[:100]), str(os.getpid())])
    try:
        WATCH.save_logs(folder)
    except OSError as error:
        return f'the logs cannot be kept: {error}'
    return f'the logs are in {folder}'


def callers(failure):
    """The line that tells a step's waits apart, since they share their helpers and so their messages."""
    frames = traceback.extract_tb(failure.__traceback__)[1:]
    return 'at ' + ', '.join(f'{os.path.basename(frame.filename)}:{frame.lineno}' for frame in reversed(frames))


class SelectionDone(BaseException):
    """Ends a part after its selected steps. It is not an Exception, so the part only runs its clean-up."""


class Unselected:
    """The result of a step that was not selected. If the part asks for it, later steps depend on it, so it runs."""

    def __init__(self, run):
        self.run = functools.cache(run)

    def __bool__(self):
        return self.run()


class Steps:
    """What a part gets as `suite`. Each suite adds the attributes that its parts share."""

    def __init__(self, item, part):
        self.item, self.part = item, part
        self.tag = f'{random.SystemRandom().randrange(1000000):06d}'  # keeps names apart from those of other runs
        self.error_exits = ()  # patterns of the steps that run with WATCH.allow_error_exits
        self.hints = []  # lines for the report of a failed step
        self.failed = 0
        self.unreported = []  # steps that have begun; a pool of threads can swallow what ends one early
        self.lock = threading.Lock()
        options = item.config.option
        self.chain = options.chain
        self.patterns = [*options.step, *(name.split('/', 1)[1] for name in options.parts
                                          if name.startswith(f'{part}/') and part not in options.parts)]
        self.pending = self.patterns  # those that can select a further step
        if self.patterns and not self.chain:
            self.hints.append('if this step needs the earlier steps of its part, add --chain')

    def test(self, name, function, *arguments):
        """Runs a step, which raises an exception to fail. The result is true if it passed."""
        run = functools.partial(self._run, name, function, arguments)
        with self.lock:
            done = self.patterns and not self.pending
            selected = not self.patterns or any(matches(name, pattern) for pattern in self.patterns)
            self.pending = [pattern for pattern in self.pending
                            if not matches(name, pattern) or ('*' in pattern and not self.chain)]
        if not done:
            return run() if selected or self.chain else Unselected(run)
        if threading.current_thread() is threading.main_thread():
            raise SelectionDone
        return False

    def _run(self, name, function, arguments):
        begin = time.monotonic()
        self.unreported.append(name)
        allowed = any(matches(name, pattern) for pattern in self.error_exits)
        outcome, details, failures = 'passed', None, []
        try:
            with WATCH.allow_error_exits() if allowed else contextlib.nullcontext():
                function(*arguments)
        except Skip as skip:
            outcome, details = 'skipped', (self.item.location[0], 0, str(skip))
        except Failure as failure:
            failures += [callers(failure), str(failure)]
        except Exception:
            failures.append(traceback.format_exc())
        try:
            WATCH.check()
        except Failure as failure:
            failures.insert(0, str(failure))  # the likely cause of the step's own failure
        if failures:
            outcome, details = 'failed', '\n'.join([*failures, *self.hints, keep_logs(self.item)])
        report = pytest.TestReport(self.item.nodeid, self.item.location, {}, outcome, details, 'call',
                                   duration=time.monotonic() - begin, part=self.part, step=name)
        with self.lock:
            self.failed += report.failed
            self.item.ihook.pytest_runtest_logreport(report=report)
            self.unreported.remove(name)
        return report.passed
