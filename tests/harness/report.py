"""Prints pytest's reports in the form that ./check reads: a line per test, the failures again, and the counts."""
import collections

import pytest

from harness.steps import matches

# A repeated failure keeps its first lines, where a stack is, and its last, where a command's error is.
FIRST_LINES, LAST_LINES = 14, 10


class Report:
    def __init__(self, config):
        self.counts = collections.Counter()
        self.failures = []
        self.failed_items = set()
        self.unmatched = [*(name for name in config.option.parts if '/' in name),
                          *(f'*/{name}' for name in config.option.step)]
        config.option.no_summary = True

    def fail(self, text):
        self.failures.append(text.replace('\n', '\n    '))
        print(self.failures[-1], flush=True)

    def pytest_collectreport(self, report):
        if report.failed:
            self.fail(f'{report.nodeid}: failed\n{report.longreprtext}')

    def pytest_runtest_logreport(self, report):
        part, step = getattr(report, 'part', None), getattr(report, 'step', None)
        name = f'{part}/{step}' if step else part or f'tests/{report.nodeid}'
        seconds = f'({report.duration:.1f} s)'
        self.unmatched = [pattern for pattern in self.unmatched if not matches(name, pattern)]
        if report.failed:
            self.failed_items.add(report.nodeid)
            phase = '' if report.when == 'call' else f' at {report.when}'
            self.fail(f'{name}: failed{phase} {seconds}\n{report.longreprtext}')
        elif report.skipped:
            self.counts['skipped'] += 1
            reason = report.longrepr[2] if isinstance(report.longrepr, tuple) else 'expected to fail'
            print(f'{name}: skipped {seconds}: {reason}', flush=True)
        elif report.when == 'call' and part and not step:  # only its steps count
            print(f'{name}: {"failed" if report.nodeid in self.failed_items else "ok"} {seconds}', flush=True)
        elif report.when == 'call':
            self.counts['passed'] += 1
            print(f'{name}: ok {seconds}', flush=True)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_sessionfinish(self, session):
        try:
            yield  # tears down the fixtures of an interrupted test
        except Exception as error:
            self.fail(f'the clean-up after an interruption failed: {error!r}')
        if not self.failures and session.exitstatus:
            self.fail(f'pytest ended with {pytest.ExitCode(session.exitstatus).name}')
        if not self.failures and self.unmatched:
            self.fail(f'no step is called {", ".join(self.unmatched)}')
        if self.failures or not self.counts['passed']:
            session.exitstatus = session.exitstatus or pytest.ExitCode.TESTS_FAILED

    @pytest.hookimpl(trylast=True)
    def pytest_unconfigure(self):
        """After all of pytest's own output, because ./check shows only the end."""
        for failure in self.failures:
            lines = f'repeated: {failure}'.splitlines()
            if len(lines) > FIRST_LINES + LAST_LINES:
                lines[FIRST_LINES:-LAST_LINES] = ['    ...']
            print(*lines, sep='\n')
        print(f'{self.counts["passed"]} passed, {len(self.failures)} failed, {self.counts["skipped"]} skipped')
