"""Lets tests share the testbed, fails a test during which a server crashed, and keeps the logs of a failure."""
import fcntl
import os
import re
import shutil

import pytest
from components import STATE
from harness.steps import LOGS
from release import Release


def pytest_configure(config):
    config.addinivalue_line("markers", "alone: no test of another file may use the testbed meanwhile")


def pytest_collection_modifyitems(items):
    """The longest file begins first. Those that wait for all others come last, so that they hold up no lane."""
    items.sort(key=lambda item: (item.path.name != "test_upgrade.py", bool(item.get_closest_marker("alone"))))


@pytest.fixture(scope="module")
def testbed(request):
    if "TESTBED_INSIDE" not in os.environ:
        pytest.fail("this test needs tests/kubernetes/run.sh, or testbed.py run", pytrace=False)
    with open(STATE / "testbed", "rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX if request.node.get_closest_marker("alone") else fcntl.LOCK_SH)
        yield


def keep_logs(name, releases):
    folder = LOGS / "-".join(["kubernetes", *re.findall(r"\w+", name), str(os.getpid())])
    for release in releases:
        if release.exists:
            release.describe()
        shutil.copytree(release.folder / "logs", folder / release.namespace, dirs_exist_ok=True)
    for log in [*STATE.glob("plane/*.log"), *STATE.glob("machine-*/*.log")]:
        (folder / log.parent.name).mkdir(parents=True, exist_ok=True)
        shutil.copy(log, folder / log.parent.name)
    return folder


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    if "testbed" not in item.fixturenames or "TESTBED_INSIDE" not in os.environ:
        return report
    failures = [f"a server has crashed: see {log}" for release in Release.recent for log in release.take_crashes()]
    if failures or report.failed:
        folder = keep_logs(item.name, Release.recent)
        report.longrepr = "\n".join([*failures, report.longreprtext, f"the logs of the pods are in {folder}"])
        report.outcome = "failed"
    Release.recent[:] = [release for release in Release.recent if release.exists]
    return report
