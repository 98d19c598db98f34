"""Events in which the disk of one machine is full, hangs or is slow, while its node and its controller keep running."""
import contextlib
import json
import os
import socket
import time

from cluster import await_equal, wait_until
from ledger import TOPICS
from shim import SYNC, WRITE, Shim
from suite import HANG_SECONDS, Skip, expect, expect_in

UNTIL_HEALED_MS = 3_600_000


def names_problem(site, name, machine):
    """Whether `status` has this problem about the machine's disk."""
    done = site.poll('status', '-o', 'json')
    problems = json.loads(done.stdout or '{}').get('problems', [])
    return any(problem['name'] == name and str(machine.path) in problem['message'] for problem in problems)


def in_sync_count(site, machine):
    topics = site.json('topic', 'describe', *TOPICS, '__consumer_offsets', '__transaction_state')['topics']
    return sum(machine.node.settings['node.id'] in partition['isr']
               for topic in topics for partition in topic['partitions'])


def expect_hand_over(team, machine, problem, keep_sick=lambda: None):
    site = team.primary
    wait_until(problem, HANG_SECONDS, lambda: keep_sick() or names_problem(site, problem, machine))
    await_equal('ISRs with the sick disk', 0, lambda: keep_sick() or in_sync_count(site, machine))
    wait_until('the alert', HANG_SECONDS, lambda: keep_sick() or any(
        labels.get('problem') == problem for labels in team.prometheus.alerts(site)))
    expect('the exit code of status', 1, site.attempt('status').returncode)
    team.workload.progress()


def full_disk(team):
    """Another program fills a machine's disk, and later frees the space."""
    machine = team.chance.choice(team.primary.machines)
    if not machine.disk:
        raise Skip(machine.why_no_disk)

    def fill():
        """Also takes the space that the node has freed since the last call."""
        for size in (1 << 26, 1 << 20, 1 << 12):
            with contextlib.suppress(OSError):
                while True:
                    os.posix_fallocate(filler.fileno(), filler.seek(0, os.SEEK_END), size)

    with open(machine.path / 'filler', 'wb') as filler:
        expect_hand_over(team, machine, 'log_directory_full', fill)
    os.unlink(filler.name)


@contextlib.contextmanager
def delayable_disk(team):
    """Reboots a machine, and gives it with a function that delays calls to its disk until the context ends."""
    machine = team.chance.choice(team.primary.machines)
    machine.shut_down()
    environments = [server.environment for server in machine.servers]
    shims = [Shim(server) for server in machine.servers]
    machine.boot()
    team.primary.await_healthy()
    team.primary.prefer_leaders()
    team.workload.progress()
    try:
        yield machine, lambda kinds, ms: [shim.fail(f'{machine.path}/', kinds, delay_ms=ms) for shim in shims]
    finally:
        for server, environment, shim in zip(machine.servers, environments, shims, strict=True):
            shim.heal()
            server.environment = environment


def hung_disk(team):
    """A machine's disk completes nothing for a while. That blocks its node, which must disconnect its clients."""
    with delayable_disk(team) as (machine, delay):
        with socket.create_connection(('127.0.0.1', machine.node.port), HANG_SECONDS) as client:
            delay(WRITE | SYNC, UNTIL_HEALED_MS)
            with contextlib.suppress(ConnectionResetError):  # a connection that stays open ends in a timeout
                expect('what a client of the node receives', b'', client.recv(1))
        expect_hand_over(team, machine, 'log_directory_hung')
        wait_until('the controller', HANG_SECONDS, lambda: names_problem(team.primary, 'controller_disk_hung', machine))


def slow_disk(team):
    """A machine's disk takes two seconds for every sync for a while."""
    with delayable_disk(team) as (machine, delay):
        delay(SYNC, 2000)
        expect_hand_over(team, machine, 'log_directory_slow')
        team.primary.poll('leader', 'prefer')
        time.sleep(2)  # idle replicas would rejoin at once
        expect('ISRs with the slow disk', 0, in_sync_count(team.primary, machine))
        expect_in('status', f'node {machine.node.settings["node.id"]} is slow', team.primary.attempt('status').stdout)
