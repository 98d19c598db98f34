"""Runs the applications against a site, and keeps their ledger."""
import collections
import json
import os
import signal
import subprocess
import threading
import time

import clients
from cluster import await_equal
from ledger import (
    COMPACTED,
    GROUP,
    ONE_IN_SYNC,
    PARTITIONS,
    PLAIN,
    QUEUE,
    TIERED,
    TOPICS,
    TRANSACTIONAL,
    Ledger,
    Record,
)
from suite import HANG_SECONDS, Failure, command, expect

CONFIGS = {PLAIN: [], ONE_IN_SYNC: ['min.insync.replicas=1'], TRANSACTIONAL: [], COMPACTED: ['cleanup.policy=compact'],
           TIERED: ['remote.storage.enable=true', 'local.retention.ms=1000']}


def create_topics(site):
    for topic, configs in CONFIGS.items():
        site.run('topic', 'create', topic, '-p', PARTITIONS, *(f'--config={config}' for config in configs))
    site.run('queue', 'create', QUEUE, '-p', PARTITIONS, '--lock', '5s', '--attempts', 10, '--if-not-exists')


def environment_for(site):
    return os.environ | {'CLIENT_SECURITY': json.dumps(site.security)}


class Workload:
    def __init__(self, directory):
        self.program = [clients.venv_python(), '-B', os.path.join(os.path.dirname(__file__), 'applications.py')]
        self.log = os.path.join(directory, 'applications.log')
        self.ledger = Ledger()
        self.lock = threading.Lock()  # of the ledger
        self.site = self.process = self.listener = None

    def start(self, site, topics=TOPICS):
        self.site = site
        with open(self.log, 'ab') as log:
            self.process = subprocess.Popen([*self.program, 'run', site.bootstrap], stdin=subprocess.PIPE,
                                            stdout=subprocess.PIPE, stderr=log, env=environment_for(site))
        self.listener = threading.Thread(target=self.listen, daemon=True)
        self.listener.start()
        self.progress(topics)

    def listen(self):
        for method, *arguments in map(json.loads, self.process.stdout):
            with self.lock:
                getattr(self.ledger, method)(*arguments)

    def stop(self):
        self.process.stdin.close()
        expect('the exit code of the applications', 0, self.process.wait(HANG_SECONDS))
        self.listener.join()
        self.raise_failure()

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.listener.join()

    def raise_failure(self):
        if self.ledger.failures:
            raise Failure(self.ledger.failures[0])

    def keep(self, is_needed):
        with self.lock:
            self.ledger.keep(is_needed)

    def progress(self, topics=TOPICS):
        """Waits until each partition has acknowledged a record that was sent from now on, and consumers have it."""
        def stalled():
            self.raise_failure()
            expect('the exit code of the applications', None, self.process.poll())
            with self.lock:
                return self.ledger.stalled(now, topics)

        now = time.monotonic_ns()
        try:
            await_equal('progress', [], stalled)
        except Failure as failure:
            raise Failure('\n'.join([str(failure), *self.evidence()])) from None

    def evidence(self):
        """Lines that tell a fault of the cluster from one of the client, for a run whose files are not kept."""
        self.process.send_signal(signal.SIGUSR1)
        try:
            group = self.site.run('group', 'describe', GROUP)
        except Failure as failure:
            group = str(failure)
        with open(self.log, errors='replace') as log:
            client = [line.rstrip() for line in log if 'Connection refused' not in line]
        return [*group.splitlines()[:10], *client[-6:]]

    def read(self, site, ends):
        """The committed records of [[topic, partition, minimum end], ...], by partition."""
        read = collections.defaultdict(list)
        output = command([*self.program, 'read', site.bootstrap, json.dumps(ends)], HANG_SECONDS,
                         env=environment_for(site))
        for topic, number, *record in json.loads(output):
            read[topic, number].append(Record(*record))
        return read

    def compare(self, site):
        """Reads all topics from `site`, which must have, or be about to copy, all that was acknowledged so far."""
        with self.lock:
            expected = {name: list(records) for name, records in self.ledger.records.items()}
        read = self.read(site, [[*name, records[-1].offset + 1] for name, records in expected.items()])
        with self.lock:
            found = [text for name in expected for text in self.ledger.differences(name, expected[name], read[name])]
        expect(f'differences between the ledger and {site.name}', [], found)
