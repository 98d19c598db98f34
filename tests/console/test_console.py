"""Runs each browser test of driver.mjs as a step."""
import json
import os
import pathlib
import socket
import subprocess

import pytest
from suite import HANG_SECONDS, Failure


@pytest.fixture
def driver(pytestconfig):
    """The connection to the driver, which stops its clusters and exits when that closes."""
    ours, theirs = socket.socketpair()
    words = ['node', pathlib.Path(__file__).with_name('driver.mjs'), *pytestconfig.option.driver_flags]
    environment = {'CONSOLE_TIMEOUT_MS': str(HANG_SECONDS * 1000), **os.environ}
    with (subprocess.Popen(words, stdin=theirs, env=environment) as process, ours,
          ours.makefile('rw', encoding='utf-8') as channel):
        theirs.close()
        yield channel
    assert process.returncode == 0


def receive(driver):
    if not (line := driver.readline()):
        pytest.fail('driver.mjs has ended', pytrace=False)
    return json.loads(line)


def run_in_driver(driver, name):
    print(json.dumps(name), file=driver, flush=True)
    if (error := receive(driver)) is not None:
        raise Failure(error)


def test_console(steps, driver, pytestconfig):
    for name in receive(driver):
        if any(text in name for text in pytestconfig.option.texts or ['']):
            steps.test(name, run_in_driver, driver, name)
