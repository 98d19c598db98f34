"""The cluster under test: one that the environment names, or a local one that is started when it is first needed."""
import glob
import json
import os
import shutil
import subprocess
import tempfile
import time

from ports import cluster_port
from suite import BUILD, HANG_SECONDS, ROOT, Failure, Skip, command

MILLRACE = os.environ.get('MILLRACE', os.path.join(ROOT, 'build', 'release', 'bin', 'millrace'))
UP_SECONDS = 90
# Retention is looked at every second, so that a test can wait for it, and compaction soon follows compaction; groups
# begin soon, and sessions are short.
NODE_SETTINGS = ('log.retention.check.interval.ms=1000', 'log.segment.delete.delay.ms=1000',
                 'group.initial.rebalance.delay.ms=500', 'log.cleaner.backoff.ms=500',
                 'group.consumer.min.session.timeout.ms=10000', 'group.consumer.session.timeout.ms=10000',
                 'group.consumer.min.heartbeat.interval.ms=500', 'group.consumer.heartbeat.interval.ms=500',
                 'group.streams.min.session.timeout.ms=10000', 'group.streams.session.timeout.ms=10000',
                 'group.streams.initial.rebalance.delay.ms=500', 'group.share.min.heartbeat.interval.ms=1000',
                 'group.share.heartbeat.interval.ms=1000', 'group.share.min.record.lock.duration.ms=1000',
                 'group.share.max.session.timeout.ms=600000')
# After one test has restarted a node, the election would move coordinators in the middle of a later test. librdkafka
# repeats neither LeaveGroup nor OffsetFetch at the new coordinator.
NO_PERIODIC_ELECTION = 'auto.leader.rebalance.enable=false'
# For tests in which a suspended node has to hold things up for several seconds.
NO_PROBES = 'broker.silence.timeout.ms=0'


class Cluster:
    def __init__(self, bootstrap=None, directory=None):
        """Without either, a local one of its own."""
        self.directory = directory
        self.own = False
        self.given = bootstrap

    def start(self, *settings):
        """Makes sure that there is one. `settings` apply to the nodes of a new one."""
        if self.given or self.directory:
            return
        if not os.access(MILLRACE, os.X_OK):
            raise Failure(f'{MILLRACE} is not there: run ./start, or cmake --preset release and ninja -C build/release')
        os.makedirs(BUILD, exist_ok=True)
        self.directory = tempfile.mkdtemp(prefix='cluster-', dir=BUILD)
        self.own = True
        words = [MILLRACE, 'dev', 'up', '--dir', self.directory, '--port', str(cluster_port()),
                 '--set-controller', NO_PERIODIC_ELECTION]
        for setting in (*NODE_SETTINGS, *settings):
            words += ['--set', setting]
        command(words, UP_SECONDS)

    def stop(self, keep):
        if self.own and not keep:
            if os.path.exists(os.path.join(self.directory, 'cluster')):
                self.dev('down', '--purge')
            shutil.rmtree(self.directory, ignore_errors=True)

    def profile(self, name):
        self.start()
        with open(os.path.join(self.directory, 'profile'), encoding='utf-8') as file:
            for line in file:
                if line.startswith(name + '='):
                    return line.strip().split('=', 1)[1]
        raise Failure(f'{self.directory}/profile does not say {name}')

    @property
    def bootstrap(self):
        return self.given or self.profile('bootstrap')

    @property
    def controllers(self):
        if self.given:
            controllers = os.environ.get('CONTROLLERS')
            if not controllers:
                raise Skip('CONTROLLERS is not given')
            return controllers
        return self.profile('controllers')

    @property
    def data(self):
        """Directories of the nodes' logs."""
        if os.environ.get('CONFORMANCE_DATA'):
            return os.environ['CONFORMANCE_DATA'].split(',')
        self.start()
        found = sorted(glob.glob(os.path.join(self.directory, 'data', 'node-*'))) if self.directory else []
        if not found:
            raise Skip('CONFORMANCE_DATA is not given')
        return found

    def needs_processes(self):
        """For tests that kill: only a local cluster may be treated like that."""
        self.start()
        if not self.directory:
            raise Skip('the cluster is not a local one: CONFORMANCE_DIR is not given')

    def dev(self, *words, seconds=UP_SECONDS):
        return command([MILLRACE, 'dev', *words, '--dir', self.directory], seconds)

    def members(self, role):
        """Ids of the nodes or controllers, from 1."""
        done = subprocess.run([MILLRACE, 'dev', 'status', '-o', 'json', '--dir', self.directory], check=False,
                              capture_output=True, text=True, timeout=UP_SECONDS)
        return [member['id'] for member in json.loads(done.stdout)['members'] if member['role'] == role]

    def kill(self, role, number):
        """SIGKILL, as a power cut of the process would."""
        self.dev('kill', role, str(number))

    def restart(self, role, number):
        self.dev('restart', role, str(number))


def await_equal(what, expected, function, seconds=HANG_SECONDS):
    """Waits until `function` returns `expected`. A failure shows the last result."""
    results = []
    try:
        wait_until(what, seconds, lambda: results.append(function()) or results[-1] == expected)
    except Failure as failure:
        raise Failure(f'{failure}; expected {expected!r}, last got {results[-1:]!r}') from None


def wait_until(what, seconds, test):
    """Asks every 100 ms until `test` returns something true, which is returned."""
    end = time.monotonic() + seconds
    while True:
        last = time.monotonic() > end  # before the test: the last attempt begins after the end
        found = test()
        if found:
            return found
        if last:
            raise Failure(f'{what}: not within {seconds} s')
        time.sleep(0.1)
