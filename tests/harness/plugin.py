"""The pytest plugin that tests/pytest.ini loads: the options, the fixtures, and the watch over every test's servers."""
import contextlib
import os
import signal

import pytest

from harness.outcomes import Failure
from harness.report import Report
from harness.servers import WATCH
from harness.steps import SelectionDone, Steps, keep_logs


def share(text: str) -> tuple[int, int]:
    """A tuple, because pytest-xdist can send only plain values to its lanes."""
    number, count = map(int, text.split('/'))
    if not 1 <= number <= count:
        raise ValueError(text)
    return number, count


def pytest_addoption(parser):
    group = parser.getgroup('harness')
    names = {'nargs': '*', 'action': 'extend', 'default': []}
    group.addoption('--parts', metavar='PART[/STEP]', help='only these, in this order', **names)
    group.addoption('--except', dest='excluded', metavar='PART', help='not these parts', **names)
    group.addoption('--share', type=share, default=(1, 1), metavar='K/N', help='every Nth part, from the Kth')
    group.addoption('--step', metavar='STEP', help='only these steps; * stands for any text', **names)
    group.addoption('--chain', action='store_true', help='also all steps before the selected ones')
    group.addoption('--repeat', type=int, default=1, metavar='N', help='run the selection N times')


def pytest_configure(config):
    config.addinivalue_line('markers', 'parts(*names, always=()): the test runs once for each name, with the fixture '
                                       '`part`; every --share includes those of `always`')
    # Both signals run the clean-up. A shell's background job ignores SIGINT, and so would the clients of its tests.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, signal.default_int_handler)
    if hasattr(config, 'workerinput'):
        os.dup2(2, 1)  # pytest-xdist discards the standard output of a lane
    elif not (config.option.collectonly or config.option.help):
        config.pluginmanager.register(Report(config))
    cleanup = contextlib.ExitStack()
    cleanup.enter_context(WATCH)
    config.add_cleanup(cleanup.close)


@pytest.hookimpl(tryfirst=True)
def pytest_report_teststatus():
    return '', '', ''  # no progress dots between the lines of Report


def pytest_generate_tests(metafunc):
    options = metafunc.config.option
    if marker := metafunc.definition.get_closest_marker('parts'):
        named = list(dict.fromkeys(name.split('/')[0] for name in options.parts))
        if unknown := {*named, *options.excluded} - set(marker.args):
            pytest.fail(f'there is no part {min(unknown)}; there are: {" ".join(marker.args)}', pytrace=False)
        always = marker.kwargs.get('always', ())
        number, count = options.share
        # A share is taken from all parts, so that it is the same whichever of them are named or excluded.
        included = {*always, *[part for part in marker.args if part not in always][number - 1::count]}
        metafunc.parametrize('part', [part for part in named or marker.args
                                      if part in included and part not in options.excluded])
    if options.repeat > 1:
        metafunc.fixturenames.append('repetition')
        metafunc.parametrize('repetition', range(1, options.repeat + 1))


@pytest.fixture
def part(request):
    """The first half of the names of a test's steps, unless it has the marker `parts`."""
    return request.path.stem.removeprefix('test_')


@pytest.fixture
def steps(request, part):
    request.node.part = part
    request.node.steps = Steps(request.node, part)
    return request.node.steps


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    with contextlib.suppress(SelectionDone):
        yield
    if hasattr(item, 'steps') and item.steps.unreported:
        pytest.fail(f'these steps have ended without a result: {", ".join(item.steps.unreported)}', pytrace=False)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(nextitem):
    yield
    if nextitem is None and not os.environ.get('CONFORMANCE_KEEP'):
        WATCH.stop_remaining()


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item):
    """Checks the servers after the set-up, the call and the teardown of each test."""
    report = yield
    report.part = getattr(item, 'part', None)
    failures = [report.longreprtext] if report.failed else []
    try:
        WATCH.check()
    except Failure as failure:
        failures.insert(0, str(failure))
    if failures:
        report.outcome, report.longrepr = 'failed', '\n'.join([*failures, keep_logs(item)])
    if report.when == 'teardown':
        WATCH.forget_ended()
    return report
