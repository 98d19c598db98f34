"""The testbed cannot reach other hosts or change the real machine. These tests only read its state."""
import json

import pytest
from components import MACHINES, MEMORY_BYTES
from release import run
from sandbox import CGROUPS
from testbed import machine

pytestmark = pytest.mark.usefixtures("testbed")


@pytest.fixture(params=["plane", *MACHINES])
def inside(request):
    enter = [] if request.param == "plane" else ["nsenter", "--all", f"--target={machine(request.param).init()}"]
    return lambda *command: run(*enter, *command).stdout


def test_no_route_leads_outside(inside):
    routes = json.loads(inside("ip", "-json", "route"))
    assert routes and all(route["dst"].startswith("10.88.") for route in routes)


def test_the_kernels_settings_are_read_only(inside):
    for path in ("/proc/sys/vm/swappiness", "/sys/kernel"):
        assert inside("findmnt", "--noheadings", "--output=VFS-OPTIONS", "--target", path).split()[-1].startswith("ro")


def test_the_memory_is_limited():
    assert int((CGROUPS / "memory/memory.limit_in_bytes").read_text("ascii")) == MEMORY_BYTES
