"""Rolling upgrades under load, back, and forward again: no record is lost, and whatever the earlier release cannot
read waits for `millrace upgrade`. They start from the previous release, from 0.6.0 and from release 2. These are built
from the repository's history, unless MILLRACE_PREVIOUS, MILLRACE_RELEASE_6 and MILLRACE_RELEASE_2 name their
`millrace`.

If MILLRACE_RELEASE_3 names the `millrace` of release 3, seeks beside its nodes are tested too. Building another
release would take too long for every run."""
import fcntl
import glob
import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import urllib.parse

from api_client import Api
from cluster import MILLRACE, UP_SECONDS, wait_until
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, ROOT, Failure, Skip, command, expect, expect_in

PREVIOUS_RELEASE = 'e1c686be'  # 0.8.0
RELEASE_6 = 'fbd4d09c'
QUICK_BUILD = ('-DMILLRACE_QUICK_BUILD=ON', '-DMILLRACE_TESTS=OFF')
RELEASE_2 = '5edbf29'
BUILD_SECONDS = 3000
AUTHORIZER = ('authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n'
              'super.users=User:client\n')
QUOTA = ('quota', 'set', 'user:alice', 'produce=10MiB')
ACL = ('acl', 'add', 'alice', 'producer', 'topic:orders')
WAL_FILES = {'.millrace_wal', '.millrace_replay'}


def compiler_cache_options(source: str) -> list[str]:
    """Options of cmake that do what deploy/ccache.cmake does, which releases up to 0.7.0 lack."""
    if not (ccache := shutil.which('ccache')):
        return []
    return [option for language in ('C', 'CXX') for option in (
        f'-DCMAKE_{language}_COMPILER_LAUNCHER=env;CCACHE_BASEDIR={source};{ccache}',
        f'-DCMAKE_{language}_FLAGS=-ffile-prefix-map={source}/=')]


def build_release(commit, *cmake_options):
    """Builds the three programs of this commit, and returns the path of its `millrace`. Several parts may ask for it at
    the same time."""
    os.makedirs(BUILD, exist_ok=True)
    with open(os.path.join(BUILD, f'release-{commit}.lock'), 'w', encoding='utf-8') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return build_release_alone(commit, cmake_options)


def build_release_alone(commit, cmake_options):
    source = os.path.join(BUILD, 'release-' + commit)
    build = os.path.join(source, 'build')
    if not os.path.exists(os.path.join(build, 'build.ninja')):
        archive = subprocess.run(['git', '-C', ROOT, 'archive', commit], capture_output=True, check=False)
        if archive.returncode != 0:
            raise Skip(f'this checkout does not have the commit {commit}')
        os.makedirs(source, exist_ok=True)
        subprocess.run(['tar', '-x', '-C', source], input=archive.stdout, check=True)
        command(['cmake', '-G', 'Ninja', '-S', source, '-B', build, '-DCMAKE_BUILD_TYPE=None',
                 *compiler_cache_options(source), *cmake_options], BUILD_SECONDS)
    command(['nice', 'ninja', '-C', build, '-j2', 'millrace', 'millrace-controller', 'millrace-node'], BUILD_SECONDS)
    return os.path.join(build, 'bin', 'millrace')


def previous_release():
    return build_release(PREVIOUS_RELEASE, *QUICK_BUILD)


class LoadedCluster:
    """A local cluster of its own, and a producer that writes numbers to it all the time."""

    def __init__(self):
        self.home = tempfile.mkdtemp(prefix='loaded-', dir=BUILD)
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith('MILLRACE_')}
        self.producer = None
        self.is_up = False
        self.first = self.written = 0
        self.stopping = threading.Event()
        self.feeder = threading.Thread(target=self.feed, daemon=True)

    def run(self, *words, program=MILLRACE, **options):
        return command([program, *words], HANG_SECONDS, cwd=self.home, env=self.environment, **options)

    def refusal(self, *words, program=MILLRACE):
        done = subprocess.run([program, *words], capture_output=True, text=True, check=False, timeout=HANG_SECONDS,
                              cwd=self.home, env=self.environment)
        expect(f'the exit code of {words}, which printed {done.stdout}', 1, done.returncode)
        return done.stderr

    def problems(self):
        return subprocess.run([MILLRACE, 'status'], capture_output=True, text=True, check=False, timeout=HANG_SECONDS,
                              cwd=self.home, env=self.environment).stdout

    def restart(self, role, number, program=MILLRACE):
        self.run('dev', 'restart', role, str(number), '--timeout', str(UP_SECONDS), program=program)
        self.run('status', '--wait', '--timeout', str(UP_SECONDS))

    def restart_all(self, program=MILLRACE):
        self.run('dev', 'restart', '--timeout', str(UP_SECONDS), program=program)
        self.run('status', '--wait', '--timeout', str(UP_SECONDS), program=program)

    def run_until_done(self, *words, **options):
        """For a command that can be repeated, and fails while the cluster has not got over a change."""
        wait_until(f'the success of {words}', HANG_SECONDS, lambda: subprocess.run(
            [MILLRACE, *words], capture_output=True, text=True, check=False, timeout=HANG_SECONDS, cwd=self.home,
            env=self.environment, **options).returncode == 0)

    def feed(self):
        while not self.stopping.wait(0.002):
            print(f'{self.written}:{self.written}', file=self.producer.stdin, flush=True)
            self.written += 1

    def up(self, program, *options):
        self.is_up = True
        self.run('dev', 'up', *options, '--port', str(cluster_port()), program=program)
        self.run('topic', 'create', 'orders', '--partitions', '3', program=program)

    def begin_load(self):
        self.producer = subprocess.Popen([MILLRACE, 'produce', 'orders', '-K', ':', '--timeout', str(HANG_SECONDS)],
                                         stdin=subprocess.PIPE, text=True, cwd=self.home, env=self.environment)
        self.feeder.start()

    def nothing_is_lost(self):
        self.stopping.set()
        self.feeder.join()
        self.producer.stdin.close()
        expect('the exit code of the producer', 0, self.producer.wait(HANG_SECONDS))
        read = sorted(int(line) for line in self.run('consume', 'orders', '--exit').split())
        if read != list(range(self.first, self.written)):
            raise Failure(f'{self.written - self.first} records were acknowledged; {len(read)} were read, '
                          f'{len(set(read))} of them distinct')

    def stop(self):
        self.stopping.set()
        if self.producer is not None:
            self.producer.kill()
            self.producer.wait()
        if self.is_up:
            self.run('dev', 'down')
        if not os.environ.get('CONFORMANCE_KEEP'):
            shutil.rmtree(self.home, ignore_errors=True)


class FromPrevious(LoadedCluster):
    STEPS = ('start', 'there_and_back', 'mixed_releases', 'nothing_is_lost')
    previous = None

    def find_release(self):
        return os.environ.get('MILLRACE_PREVIOUS') or previous_release()

    def roll(self, program):
        for number in (101, 102, 103, 1, 2, 3):
            self.restart('controller' if number > 100 else 'node', number, program)

    def start(self):
        self.previous = self.find_release()
        self.up(self.previous, '--secure', '--tiered')
        self.run('topic', 'create', 'saved', '-p', '1', '-c', 'remote.backup.enable=true', program=self.previous)
        self.run('produce', 'saved', input='backed up\n', program=self.previous)
        self.run('store', 'backup', program=self.previous)
        self.begin_load()

    def there_and_back(self):
        self.roll(MILLRACE)
        self.run('topic', 'create', 'between', '-p', '1')
        self.run('produce', 'between', input='trimmed\nkept\n')
        self.run('topic', 'trim', 'between', '--before', '1', '--yes')
        self.roll(self.previous)
        expect('what this release has written', 'kept',
               self.run('consume', 'between', '--exit', program=self.previous).strip())

    def mixed_releases(self):
        """A forgotten controller is noticed even by a command that knows only the nodes."""
        def notices():
            login = os.path.join(self.home, 'nodes-only.conf')
            with open(os.path.join(self.home, '.local', 'profile'), encoding='utf-8') as file:
                profile = file.read()
            with open(os.open(login, os.O_WRONLY | os.O_CREAT, 0o600), 'w', encoding='utf-8') as file:
                file.write(re.sub(r'(?m)^(?!security\.|ssl\.|sasl\.).*\n', '', profile))
            nodes = re.search(r'(?m)^bootstrap=(.*)', profile)[1]
            return command([MILLRACE, 'status', '--wait', '--bootstrap', nodes, '-X', f'@{login}'], HANG_SECONDS)

        for number in (1, 2, 3, 101, 102):
            self.restart('controller' if number > 100 else 'node', number)
        expect_in('status', 'the servers run different releases', notices())
        self.restart('controller', 103)
        expect('a notice after the upgrade', False, 'different releases' in notices())
        self.run('upgrade')
        self.run('topic', 'restore', 'saved', '--before', 'now', '--as', 'restored')
        expect('the restored record', 'backed up', self.run('consume', 'restored', '--exit').strip())


class FromRelease6(FromPrevious):
    STEPS = ('start', 'there_and_back', 'mixed_releases', 'new_records_wait', 'nothing_is_lost')
    FEATURES = ('millrace.store.version', 'millrace.defaults.version')
    NEW = (('topic', 'restore', 'saved', '--before', 'now', '--as', 'restored'),)

    def find_release(self):
        return os.environ.get('MILLRACE_RELEASE_6') or build_release(RELEASE_6, *QUICK_BUILD)

    def mixed_releases(self):
        for role, number in (('node', 2), ('node', 3), ('controller', 101), ('controller', 102), ('controller', 103)):
            self.restart(role, number)
        rows = json.loads(self.run('upgrade', '--dry-run', '-o', 'json'))['features']
        expect('the features that are held back', {name: ['node 1'] for name in self.FEATURES},
               {row['name']: row['held_back_by'] for row in rows if row['held_back_by']})
        expect_in('millrace upgrade', 'the upgrade is incomplete', self.refusal('upgrade'))
        self.restart('node', 1)

    def new_records_wait(self):
        for words in self.NEW:
            expect_in(words[-1], 'millrace upgrade', self.refusal(*words))
        self.run('upgrade')
        for words in self.NEW:
            self.run(*words)
        self.restart_all()
        expect('the restored record', 'backed up', self.run('consume', 'restored', '--exit').strip())


class FromRelease2(LoadedCluster):
    STEPS = ('start', 'there_and_back', 'mixed_releases', 'new_records_wait', 'voters_change', 'nothing_is_lost')
    previous = None

    def wal_files(self):
        """For each node, the kinds of the write-ahead log's files that it has."""
        return [{kind for kind in WAL_FILES if glob.glob(os.path.join(node, '**', kind + '.*'), recursive=True)}
                for node in glob.glob(os.path.join(self.home, '.local', 'data', 'node-*'))]

    def expect_no_wal(self):
        expect('files of the write-ahead log before millrace upgrade', [set()] * 3, self.wal_files())

    def level_stays(self, earlier):
        features = {row['name']: row for row in json.loads(self.run('upgrade', '--dry-run', '-o', 'json'))['features']}
        for name in ('metadata.version', 'share.version'):  # Release 2 does not know the second.
            expect(f'the servers that hold {name} back', [earlier], features[name]['held_back_by'])
        expect_in('millrace upgrade beside release 2', 'the upgrade is incomplete', self.refusal('upgrade'))
        expect_in('the levels', 'metadata.version 31 31', ' '.join(self.run('upgrade', '--dry-run').split()))
        self.refusal(*QUOTA, '--timeout', '5')
        self.expect_no_wal()

    def start(self):
        self.previous = os.environ.get('MILLRACE_RELEASE_2') or build_release(RELEASE_2)
        self.up(self.previous, '--secure')
        self.run('user', 'create', 'alice', program=self.previous, input='secret\n')
        self.begin_load()

    def there_and_back(self):
        self.restart_all()
        self.run('topic', 'create', 'between')
        self.run_until_done('quorum', 'transfer')
        expect_in('a backup by a client', 'members only', self.refusal('quorum', 'backup', 'metadata.backup'))
        with open(os.path.join(self.home, '.local', 'node-1.properties'), encoding='utf-8') as file:
            password = re.search(r'username="member" password="([^"]+)"', file.read())[1]
        self.run('quorum', 'backup', 'metadata.backup', '-X', 'sasl.username=member', '-X', f'sasl.password={password}')
        expect_in('quorum remove', 'millrace upgrade', self.refusal('quorum', 'remove', '103', '--yes'))
        self.restart_all(self.previous)
        self.run('topic', 'delete', 'between', '--yes', program=self.previous)

    def mixed_releases(self):
        for number in (101, 102):
            self.restart('controller', number)
        for number in (1, 2, 3):
            self.restart('node', number)
            self.refusal(*QUOTA, '--timeout', '5')
        # This also leaves the leadership with an upgraded controller.
        self.run('dev', 'kill', 'controller', '103')
        self.run_until_done('topic', 'create', 'meanwhile', '--if-not-exists')
        self.restart('controller', 103, self.previous)
        self.level_stays('controller 103')
        # Release 2 must be able to replay all that the upgraded controllers have written so far.
        self.restart('node', 1, self.previous)
        self.restart('controller', 103)
        self.level_stays('node 1')
        self.restart('node', 1)

    def new_records_wait(self):
        for path in glob.glob(os.path.join(self.home, '.local', '*-[0-9]*.properties')):
            with open(path, 'a', encoding='utf-8') as file:
                file.write(AUTHORIZER)
        self.restart_all()
        for words in (QUOTA, ACL, ('mirror', 'add', 'old', 'payments')):
            expect_in(words[0], 'millrace upgrade', self.refusal(*words))
        self.expect_no_wal()
        self.run('upgrade')
        wait_until('write-ahead logs on all nodes', HANG_SECONDS, lambda: self.wal_files() == [WAL_FILES] * 3)
        for words in (QUOTA, ACL):
            self.run(*words)
        self.run_until_done('produce', 'orders', '-X', 'sasl.username=alice', '-X', 'sasl.password=secret',
                            input='-1\n')
        self.first = -1

    def voters_change(self):
        self.run('dev', 'add', 'controller')
        self.run('quorum', 'remove', '101', '--yes')
        self.run('dev', 'kill', 'controller', '101')
        self.run('quorum', 'transfer', '104')
        self.run_until_done('topic', 'create', 'afterwards', '--if-not-exists')


def seeks_wait_for_the_nodes_of_release_3(previous):
    cluster = LoadedCluster()
    seek = ('queue', 'seek', 'jobs', '--to', '2', '--yes')

    def console_refuses():
        api.refuses(400, 'POLICY_VIOLATION', 'POST', '/group/offsets', {'to': 'offset', 'value': 2, 'apply': True},
                    id='jobs')

    try:
        cluster.up(previous, '--controllers', '1')
        for name, second in (('jobs', ('--delay', '1h')), ('plain', ())):
            cluster.run('queue', 'create', name, '--partitions', '1', program=previous)
            for options in ((), second, (), ()):
                cluster.run('produce', name, *options, input='job\n', program=previous)
            cluster.run('consume', name, '--queue', '--count', '3', program=previous)
        cluster.restart('controller', 101)
        api = Api(urllib.parse.urlsplit(json.loads(cluster.run('dev', 'up', '-o', 'json'))['console']).port)
        for number in (1, 2, 3):
            expect_in('a seek by the command', 'runs an earlier release', cluster.refusal(*seek))
            console_refuses()
            cluster.run('queue', 'seek', 'plain', '--to', '2', '--yes')
            if number < 3:
                cluster.restart('node', number)
        # The group coordinator is now an upgraded node, and only it knows the release of node 3.
        cluster.run('dev', 'kill', 'node', '3')
        cluster.run_until_done('queue', 'seek', 'plain', '--to', '1', '--yes')
        wait_until('a refusal beside a fenced node', HANG_SECONDS,
                   lambda: 'node 3 runs an earlier release' in cluster.refusal(*seek))
        expect_in('a client without the rule', 'POLICY_VIOLATION', cluster.refusal(*seek, program=previous))
        cluster.restart('node', 3)
        cluster.run(*seek)
        wait_until('the scheduled record', HANG_SECONDS,
                   lambda: api.get('/queue', id='jobs')['counts']['scheduled'] == 1)
    finally:
        cluster.stop()


def run(suite):
    if os.environ.get('MILLRACE_RELEASE_3'):
        suite.test('seeks wait for the nodes of release 3',
                   lambda: seeks_wait_for_the_nodes_of_release_3(os.environ['MILLRACE_RELEASE_3']))
    for title, kind in (('from the previous release', FromPrevious), ('from 0.6.0', FromRelease6),
                        ('from release 2', FromRelease2)):
        upgrade = kind()
        try:
            for step in kind.STEPS:
                if not suite.test(f'{title}: {step}', getattr(upgrade, step)):
                    break
        finally:
            upgrade.stop()
