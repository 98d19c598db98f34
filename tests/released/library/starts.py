"""The first start of a fixture's cluster, which `--interrupt` precedes with starts that end in `kill -9`.

A build converts old data early in its first start, and must be able to resume that from any point.
"""

import dataclasses
import os
import random
import re
import selectors
import subprocess
import time
from pathlib import Path

from .cluster import Cluster
from .failures import PATIENCE_S, Failed, wait_for
from .workplace import clean_environment

ACTIVE, REGISTERED, MIGRATED = "became_active_controller", "node_registered", "metadata_migrated"
# How long a migration may take to appear after the last node has registered. Current data needs none.
MIGRATION_S = 2


@dataclasses.dataclass(frozen=True)
class Moment:
    """The time `delay_s` after `count` servers have logged `event`, or after the start if `count` is 0."""

    event: str = ""
    count: int = 0
    delay_s: float = 0

    def __str__(self) -> str:
        return f"{self.delay_s * 1000:.0f} ms after " + (f"{self.count} x {self.event}" if self.count else "the start")


class Interruptions:
    """Holds the option for the whole run. Without a generator, nothing is interrupted."""

    generator: random.Random | None = None


def server_command(cluster: Cluster, name: str) -> list[str]:
    """The command by which `dev up` starts a server such as `node-1`."""
    program = Path(cluster.binary).with_name("millrace-" + name.split("-", maxsplit=1)[0])
    return [str(program), "--config", cluster.file(f"{name}.properties")]


def await_moment(cluster: Cluster, servers: dict[str, subprocess.Popen[bytes]], moment: Moment) -> bool:
    """Copies the servers' output to their logs until that moment. Returns True, and at once, after a migration.

    A migration is logged only once, so the first start that gets that far must be the one that is killed after it.
    """
    output = dict.fromkeys(servers, b"")
    deadline, reached = time.monotonic() + PATIENCE_S, False

    def logged(event: str) -> int:
        return sum(f" event={event} ".encode() in text.replace(b"\n", b" ") for text in output.values())

    with selectors.DefaultSelector() as selector:
        for name, server in servers.items():
            selector.register(server.stdout, selectors.EVENT_READ, name)
        while not logged(MIGRATED):
            if not reached and logged(moment.event) >= moment.count:
                deadline, reached = time.monotonic() + moment.delay_s, True
            if time.monotonic() >= deadline:
                if not reached:
                    raise Failed(f"an interrupted start does not get to {moment.count} x {moment.event}")
                return False
            for key, _ in selector.select(deadline - time.monotonic()):
                if not (data := os.read(key.fd, 1 << 16)):
                    last = output[key.data][-500:].decode(errors="replace").strip()
                    raise Failed(f"{key.data} has ended by itself in an interrupted start: {last}")
                output[key.data] += data
                with open(cluster.file(f"{key.data}.log"), "ab") as log:
                    log.write(data)
    return True


def start_and_kill(cluster: Cluster, names: list[str], moment: Moment) -> bool:
    """Returns whether the servers were killed after a migration instead. `dev up` would return too late for this."""
    servers = {}
    try:
        for name in names:
            servers[name] = subprocess.Popen(
                server_command(cluster, name),
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                cwd=cluster.directory,
                env=clean_environment(),
            )
        return await_moment(cluster, servers, moment)
    finally:
        for server in servers.values():
            server.kill()
        for server in servers.values():
            server.communicate()


def interrupt(cluster: Cluster, generator: random.Random) -> None:
    listed = re.findall(r"^(controller|node)\.(\d+)=", Path(cluster.file("cluster")).read_text(), re.M)
    names = sorted(f"{role}-{number}" for role, number in listed)
    nodes = sum(role == "node" for role, _ in listed)
    # The earliest moments come first, because each start keeps the progress of those before it.
    for moment in (
        Moment(delay_s=generator.uniform(0, 0.1)),
        Moment(ACTIVE, 1),
        Moment(ACTIVE, 1, generator.uniform(0, 0.05)),
        Moment(REGISTERED, 1),
        Moment(REGISTERED, nodes),
        Moment(REGISTERED, nodes, generator.uniform(0, 0.1)),
        Moment(REGISTERED, nodes, MIGRATION_S),
        Moment(delay_s=generator.uniform(0, 1)),
    ):
        migrated = start_and_kill(cluster, names, moment)
        print(f"{Path(cluster.directory).name}: killed {f'after {MIGRATED}' if migrated else moment}", flush=True)


def has_current_formats(cluster: Cluster) -> bool:
    levels = {row["name"]: row["level"] for row in cluster.json("upgrade", "--dry-run")["features"]}
    return levels.get("metadata.version", 0) >= 36 and levels.get("millrace.store.version", 0) >= 3


def start_fixture(cluster: Cluster) -> None:
    """Starts a cluster that has just been unpacked."""
    if Interruptions.generator:
        interrupt(cluster, Interruptions.generator)
    cluster.up()
    wait_for(lambda: has_current_formats(cluster), "the levels of the formats are not raised")
