"""A site: a cluster of three machines, and the `millrace` command as its operator uses it."""
import contextlib
import json
import os
import pathlib
import subprocess
import time

from cluster import NO_PERIODIC_ELECTION
from ledger import QUEUE
from machines import Machine
from ports import free_port
from processes import BIN, Cluster
from stores import clean_environment
from suite import HANG_SECONDS, Failure, command

# Periodic work happens at least once a minute. Replication, failover and what is backed up keep their defaults.
SHARED_SETTINGS = {'remote.backup.interval.ms': 60_000, 'remote.backup.topic.interval.ms': 60_000}
# The chart of the previous release sets these, and the present one does not.
PREVIOUS_SETTINGS = {'default.replication.factor': 3, 'min.insync.replicas': 2}
NODE_SETTINGS = {'num.loops': 2, 'log.roll.ms': 20_000, 'log.wal.file.bytes': 4 << 20,
                 'log.retention.check.interval.ms': 5000,
                 'offsets.topic.num.partitions': 3, 'transaction.state.log.num.partitions': 2,
                 'share.coordinator.state.topic.num.partitions': 2, 'remote.upload.interval.ms': 10_000,
                 'remote.local.keep.ms': 0, 'remote.log.manager.task.interval.ms': 1000,
                 'remote.delete.delay.ms': 10_000, 'remote.cache.bytes': 8 << 20, 'mirror.topics.interval.ms': 2000,
                 'mirror.groups.interval.ms': 1000, 'group.share.min.record.lock.duration.ms': 1000,
                 **{f'group.{kind}{key}': value for kind in ('consumer.', 'consumer.min.', 'share.', 'share.min.')
                    for key, value in (('heartbeat.interval.ms', 1000), ('session.timeout.ms', 10_000))}}
CONTROLLER_SETTINGS = dict([NO_PERIODIC_ELECTION.split('=')]) | {'metadata.log.max.snapshot.interval.ms': 30_000}
PERMANENT_NOTICES = ('members_not_verified',)  # the listeners are plaintext
COMMAND_SECONDS = HANG_SECONDS - 10
POLL_SECONDS = 0.3
POLL_TIMEOUT_SECONDS = 10


class Site(Cluster):
    """Nothing runs until `boot`. The ExitStack `suite.cleanup` removes the machines."""

    def __init__(self, suite, name, store, programs=BIN):
        self.name, self.id = name, name.ljust(22, 'A')
        self.links = pathlib.Path(suite.directory, name, 'links')
        shared = SHARED_SETTINGS | store.settings | {'cluster.id': self.id, 'cluster.name': name}
        super().__init__(suite, name, 3, 3, shared | NODE_SETTINGS | {'mirror.links.dir': self.links},
                         shared | CONTROLLER_SETTINGS)
        self.links.mkdir()
        for server in self.servers:
            server.settings['http.port'] = free_port()
        self.security = {}  # the properties of its clients
        self.machines = []
        for number, servers in enumerate(zip(self.controller_servers, self.nodes, strict=True), 1):
            self.machines.append(Machine(suite.memory, f'{name}-{number}', *servers))
            suite.cleanup.callback(self.machines[-1].remove)
        self.install(programs)

    def install(self, programs):
        self.programs = programs
        self.millrace = os.path.join(programs, 'millrace')
        for machine in self.machines:
            machine.install(programs)
        for server in self.servers:
            for key in PREVIOUS_SETTINGS:
                server.settings.pop(key, None)
            if programs != BIN:
                server.settings.update(PREVIOUS_SETTINGS)

    def boot(self):
        for machine in self.machines:
            machine.boot()

    def link_to(self, source):
        new = self.links / 'new'
        new.write_text(f'bootstrap.servers={source.bootstrap}\n')
        new.replace(self.links / f'{source.name}.properties')

    def bootstrap_from_addresses(self):
        """Replaces the static voters in all files, as the manual says after any change of the controllers."""
        for server in self.servers:
            server.settings.pop('controller.quorum.voters', None)
            server.settings['controller.quorum.bootstrap.servers'] = self.controllers

    def command_line(self, words, seconds):
        return [self.millrace, *map(str, words), '--bootstrap', self.bootstrap, '--timeout', str(seconds),
                *(word for key, value in self.security.items() for word in ('-X', f'{key}={value}'))]

    def run(self, *words, **options):
        return command(self.command_line(words, COMMAND_SECONDS), HANG_SECONDS, env=clean_environment(), **options)

    def json(self, *words):
        return json.loads(self.run(*words, '-o', 'json'))

    def attempt(self, *words, seconds=COMMAND_SECONDS):
        """Runs a command that may fail, and returns its CompletedProcess."""
        return subprocess.run(self.command_line(words, seconds), capture_output=True, text=True, check=False,
                              timeout=HANG_SECONDS, env=clean_environment())

    def poll(self, *words):
        """An attempt that gives up early, which a busy machine can cause. So no test may depend on a single one."""
        return self.attempt(*words, seconds=POLL_TIMEOUT_SECONDS)

    def run_until_done(self, *words, accepts=lambda output: True):
        """Repeats a command until it exits with 0 and `accepts` its output."""
        deadline = time.monotonic() + HANG_SECONDS
        while (done := self.poll(*words)).returncode != 0 or not accepts(done.stdout):
            for server in self.servers:
                if server.process and not server.runs():
                    raise Failure('\n'.join([f'{server.name} of {self.name} has ended:', *server.lines()[-8:]]))
            if time.monotonic() > deadline:
                raise Failure(f'{self.name} after {HANG_SECONDS} s: {" ".join(words)}\n{done.stdout}{done.stderr}')
            time.sleep(POLL_SECONDS)

    def await_healthy(self, **options):
        self.run_until_done('status', '--controllers', self.controllers, '-o', 'json', **options)

    def await_quiet(self):
        """Healthy, and without a notice."""
        self.await_healthy(accepts=lambda output: all(
            problem['name'] in PERMANENT_NOTICES for problem in json.loads(output)['problems']))

    def produce_old(self, topic, count, hours, *words):
        record = json.dumps({'value': 'old', 'timestamp': int((time.time() - hours * 3600) * 1000)})
        self.run('produce', topic, '-J', *words, input=f'{record}\n' * count)

    @contextlib.contextmanager
    def consumer(self, *words):
        with subprocess.Popen(self.command_line(('consume', *words), COMMAND_SECONDS), env=clean_environment(),
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                yield
            finally:
                process.terminate()

    def prefer_leaders(self):
        self.run_until_done('leader', 'prefer')  # fails while a stall of the machine keeps a replica out of the ISR

    def description(self):
        """All that an operator has configured, by subject."""
        commands = [('config', 'get', 'cluster'), ('quota', 'ls'), ('config', 'get', 'group', QUEUE),
                    *(('config', 'get', 'topic', name) for name in self.topics())]
        return {' '.join(words): self.json(*words) for words in commands} | {
            'topics': {row['name']: (row['topic_id'], row['partitions'], row['replicas'])
                       for row in self.json('topic', 'ls')['topics'] if not row['internal']},
            'deleted topics': {row['topic_id'] for row in self.json('topic', 'ls', '--deleted')['deleted_topics']
                               if not row['erasing']}}

    def topics(self):
        return {topic['name'] for topic in self.json('topic', 'ls')['topics'] if not topic['internal']}
