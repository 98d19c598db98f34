#!/usr/bin/env python3
"""Five nodes and three controllers hold close to 1,000,000 empty partitions (goal: no stall above 100 ms of CPU time).

    tests/bench/million.py BIN [--partitions N] [--per-topic N] [--replicas N]

BIN is a folder of binaries. After each phase it prints the longest stall of any controller's and any node's loop, from
millrace_loop_longest_stall_cpu_seconds. That metric covers a minute or two, so a stall shows in later phases too. The
full size needs about 5 GB of memory. The data is in $TMPDIR."""
import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'conformance'))
from cluster import wait_until
from ports import cluster_port
from suite import command

GOAL_MS = 100
PATIENCE_SECONDS = 300
PARTITIONS_PER_REQUEST = 10_000
HTTP_PORT_ABOVE = 552
CONTROLLER = 'kafka_controller_kafkacontroller_'


def metric(member, name):
    """The highest sample."""
    url = f'http://127.0.0.1:{member["port"] + HTTP_PORT_ABOVE}/metrics'
    with urllib.request.urlopen(url, timeout=PATIENCE_SECONDS) as page:
        return max((float(line.split()[-1]) for line in page if line.startswith(name.encode())), default=0)


class Run:
    def __init__(self, options, directory):
        self.options, self.directory = options, directory
        self.program = os.path.join(options.bin, 'millrace')
        self.partitions = self.topics = self.worst_ms = 0
        self.members, self.down = [], None

    def dev(self, *words):
        return command([self.program, 'dev', *map(str, words), '--dir', self.directory], PATIENCE_SECONDS)

    def running(self, role):
        return [member for member in self.members if member['role'] == role and member is not self.down]

    def millrace(self, *words):
        controllers = ','.join(f'127.0.0.1:{member["port"]}' for member in self.running('controller'))
        return command([self.program, *map(str, words), '--controllers', controllers, '--timeout', '120s'],
                       PATIENCE_SECONDS)

    def active(self):
        return wait_until('an active controller', PATIENCE_SECONDS, lambda: [
            member for member in self.running('controller') if metric(member, CONTROLLER + 'activecontrollercount')])[0]

    def create(self, count=1):
        names = [f'topic-{self.topics + number}' for number in range(count)]
        self.millrace('topic', 'create', *names, '-p', self.options.per_topic, '-r', self.options.replicas)
        self.topics += count
        self.partitions += count * self.options.per_topic

    def settle(self):
        """Waits until the nodes lead all partitions, and have opened all logs."""
        def total(name):
            return sum(metric(node, 'kafka_server_replicamanager_' + name) for node in self.running('node'))

        def is_settled():
            time.sleep(2)
            return total('leadercount') == self.partitions and total('offlinereplicacount') == 0

        wait_until('every partition is led', PATIENCE_SECONDS, is_settled)

    def fill(self):
        wanted = self.options.partitions // self.options.per_topic
        while self.topics < wanted:
            self.create(min(wanted - self.topics, max(1, PARTITIONS_PER_REQUEST // self.options.per_topic)))
        self.settle()

    def status(self):
        found = json.loads(self.millrace('status', '--wait', '-o', 'json'))['partitions']
        if found != self.partitions:
            sys.exit(f'status counts {found} of {self.partitions} partitions')

    def fail_over(self):
        self.down = self.active()
        self.dev('kill', 'controller', self.down['id'])
        self.active()
        self.create()

    def kill_node(self):
        self.down = self.running('node')[-1]
        led = metric(self.down, 'kafka_server_replicamanager_leadercount')
        self.dev('kill', 'node', self.down['id'])
        active = self.active()
        wait_until('the elections', PATIENCE_SECONDS,
                   lambda: metric(active, CONTROLLER + 'preferredreplicaimbalancecount') >= led)

    def restart(self):
        """The server that is down, or else a running node."""
        member = self.down or self.running('node')[1]
        self.dev('restart', member['role'], member['id'], '--timeout', '120s')
        self.down = None
        self.settle()

    def phase(self, name, work):
        began = time.monotonic()
        work()
        seconds = time.monotonic() - began
        stalls = [1000 * max(metric(member, 'millrace_loop_longest_stall_cpu_seconds') for member in self.running(role))
                  for role in ('controller', 'node')]
        self.worst_ms = max(self.worst_ms, *stalls)
        print(f'{name:24}{seconds:6.1f} s   controllers {stalls[0]:4.0f} ms   nodes {stalls[1]:4.0f} ms', flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n', maxsplit=1)[0])
    parser.add_argument('bin')
    parser.add_argument('--partitions', type=int, default=990_000)
    parser.add_argument('--per-topic', type=int, default=100)
    parser.add_argument('--replicas', type=int, default=1)
    with tempfile.TemporaryDirectory(prefix='million-') as scratch:
        run = Run(parser.parse_args(), os.path.join(scratch, 'cluster'))
        try:
            run.dev('up', '--nodes', 5, '--port', cluster_port())
            run.members = json.loads(run.dev('status', '-o', 'json'))['members']
            for name, work in (('create all topics', run.fill), ('create one more', run.create), ('status', run.status),
                               ('controller failover', run.fail_over), ('the controller returns', run.restart),
                               ('a node is killed', run.kill_node), ('the node returns', run.restart),
                               ('orderly node restart', run.restart), ('status', run.status)):
                run.phase(name, work)
        finally:
            subprocess.run([run.program, 'dev', 'down', '--dir', run.directory], check=False, capture_output=True)
    print(f'{run.partitions} partitions: the longest stall took {run.worst_ms:.0f} ms of CPU time (goal: {GOAL_MS})')
    sys.exit(run.worst_ms > GOAL_MS)


if __name__ == '__main__':
    main()
