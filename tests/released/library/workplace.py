"""The temporary directory of a check: its archive, its processes and their ports."""

import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from .failures import CannotRun, Failed, wait_for

PLACE = "@DIR@"  # stands in the archive where a cluster's properties have its directory
REGISTRY_BELOW = 9092 - 8081


def processes_of(directory):
    """Ids of the programs of millrace whose command line names something in this directory: the ones started here."""
    needle = os.path.realpath(directory).encode() + b"/"
    if needle.count(b"/") < 3:
        raise CannotRun(f"{directory} is not a directory of its own")
    found = []
    for name in os.listdir("/proc"):
        try:
            if (
                name.isdigit()
                and needle in Path(f"/proc/{name}/cmdline").read_bytes()
                and os.path.basename(os.readlink(f"/proc/{name}/exe")).startswith("millrace")
            ):
                found.append(int(name))
        except OSError:
            pass
    return found


def kill_all(directory):
    """SIGKILL to the processes of a directory, nodes before controllers; returns when they are gone."""
    for _ in range(400):
        found = processes_of(directory)
        if not found:
            return
        for pid in sorted(found, reverse=True):  # controllers are started first
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        time.sleep(0.02)
    raise CannotRun(f"processes of {directory} do not end")


class Workplace:
    """A new directory. On leaving, every process whose command line names it is ended, and the directory removed."""

    def __init__(self, keep=False):
        self.keep = keep

    def __enter__(self):
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            signal.signal(number, lambda n, frame: sys.exit(2))
        self.path = os.path.realpath(tempfile.mkdtemp(prefix="millrace-released-"))
        return self

    def __exit__(self, *unused):
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            signal.signal(number, signal.SIG_IGN)
        try:
            kill_all(self.path)
        finally:
            if self.keep:
                print("kept:", self.path)
            else:
                shutil.rmtree(self.path, ignore_errors=True)


def free_ports(count, first=None):
    """Ports nobody listens on, below those that outgoing connections are given; from `first` on, if that is given."""
    try:
        top = int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])
    except OSError:
        top = 32768
    top = top if top > 12000 else 65000
    at = first if first else 10000 + (os.getpid() * 37 + time.monotonic_ns() // 1000) % (top - 11000)
    found = []
    while len(found) < count:
        if at > 65535:
            raise CannotRun("no free ports")
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", at))
                found.append(at)
            except OSError:
                pass
        at += 1
    return found


def clean_environment():
    return {key: value for key, value in os.environ.items() if not key.startswith("MILLRACE_")}


def unpack(archive, directory):
    """The archive's clusters into the directory."""
    if not shutil.which("zstd") or not shutil.which("tar"):
        raise CannotRun("the programs tar and zstd are needed")
    done = subprocess.run(
        ["tar", "--use-compress-program=zstd -d", "-xSf", archive, "-C", directory], stderr=subprocess.PIPE, check=False
    )
    if done.returncode != 0:
        raise CannotRun(f"{archive}: {done.stderr.decode(errors='replace').strip()}")


def wait_for_ports(*nodes: int) -> None:
    """Waits until the ports of the local servers that belong to these nodes' ports are free."""
    wanted = [first + role for first in nodes for role in (-REGISTRY_BELOW, 0, 1, 552, 553)]
    try:
        wait_for(lambda: all(free_ports(1, port) == [port] for port in wanted), "")
    except Failed:
        raise CannotRun(f"one of the ports {wanted} is taken") from None


def keep_profiles_in(work: Path) -> None:
    """The commands then neither read nor change the user's own profiles."""
    os.environ.update(HOME=str(work), XDG_CONFIG_HOME=str(work / ".config"))


def fill_in(work: Path, marks: dict[str, str], *patterns: str) -> None:
    """Replaces the marks that stand for a directory or a secret in the files that match the patterns."""
    for path in (path for pattern in patterns for path in work.glob(pattern) if path.is_file()):
        path.write_text(re.sub("|".join(marks), lambda found: marks[found[0]], path.read_text()))
