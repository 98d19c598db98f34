"""Rolling upgrades from the previous release under load, back, and forward again lose no record, and an older release
is refused. Both releases are built from the repository's history, unless MILLRACE_PREVIOUS and MILLRACE_TOO_OLD name
their `millrace`."""
import contextlib
import fcntl
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading

import wire
from cluster import MILLRACE, UP_SECONDS, await_equal, wait_until
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, ROOT, WATCH, Failure, ServerProcess, Skip, command, expect, expect_in

PREVIOUS_RELEASE = 'e1c686be'  # 0.8.0
TOO_OLD_RELEASE = 'dbe34466'  # 0.7.0
QUICK_BUILD = ('-DMILLRACE_QUICK_BUILD=ON', '-DMILLRACE_TESTS=OFF')
# Those releases were built with Debian's compilers, and look for libbacktrace among that gcc's files.
RELEASED_COMPILERS = ('-DCMAKE_C_COMPILER=/usr/bin/gcc', '-DCMAKE_CXX_COMPILER=/usr/bin/g++')
BUILD_SECONDS = 3000
FORMATS = {'millrace.access.version': 1, 'millrace.integrity.version': 2, 'millrace.registry.version': 1,
           'millrace.store.version': 3}
SAFE_DOWNGRADE = 2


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
                 *RELEASED_COMPILERS, *compiler_cache_options(source), *cmake_options], BUILD_SECONDS)
    command(['nice', 'ninja', '-C', build, '-j2', 'millrace', 'millrace-controller', 'millrace-node'], BUILD_SECONDS)
    return os.path.join(build, 'bin', 'millrace')


def previous_release():
    return os.environ.get('MILLRACE_PREVIOUS') or build_release(PREVIOUS_RELEASE, *QUICK_BUILD)


def too_old_release():
    return os.environ.get('MILLRACE_TOO_OLD') or build_release(TOO_OLD_RELEASE, *QUICK_BUILD)


class LoadedCluster:
    """A local cluster of its own, and a producer that writes numbers to it all the time."""

    def __init__(self):
        self.home = tempfile.mkdtemp(prefix='loaded-', dir=BUILD)
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith('MILLRACE_')}
        self.producer = None
        self.is_up = False
        self.written = 0
        self.stopping = threading.Event()
        self.feeder = threading.Thread(target=self.feed, daemon=True)

    def run(self, *words, program=MILLRACE, **options):
        return command([program, *words], HANG_SECONDS, cwd=self.home, env=self.environment, **options)

    def refusal(self, *words, program=MILLRACE, code=1):
        done = subprocess.run([program, *words], capture_output=True, text=True, check=False, timeout=HANG_SECONDS,
                              cwd=self.home, env=self.environment)
        expect(f'the exit code of {words}, which printed {done.stdout}', code, done.returncode)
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
        if read != list(range(self.written)):
            raise Failure(f'{self.written} records were acknowledged; {len(read)} were read, '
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

    def roll(self, program):
        for number in (101, 102, 103, 1, 2, 3):
            self.restart('controller' if number > 100 else 'node', number, program)

    def start(self):
        self.previous = previous_release()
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


class FromOldLevels(FromPrevious):
    """A cluster of the previous release that has never run `millrace upgrade` since 0.4.0, which lacked FORMATS."""
    STEPS = ('start', 'a_new_node_uploads', 'there_and_back', 'the_formats_are_raised', 'nothing_is_lost')

    def levels(self):
        rows = json.loads(self.run('upgrade', '--dry-run', '-o', 'json', program=self.previous))['features']
        return {row['name']: row['level'] for row in rows if row['name'] in FORMATS}

    def start(self):
        self.previous = previous_release()
        self.up(self.previous, '--tiered')
        with open(os.path.join(self.home, '.local', 'profile'), encoding='utf-8') as file:
            node = re.search(r'(?m)^bootstrap=([^,\n]*)', file.read())[1]
        with wire.Connection(node) as connection:
            connection.ask('UpdateFeatures', 1, timeout_ms=HANG_SECONDS * 1000, feature_updates=[
                {'feature': name, 'max_version_level': 0, 'upgrade_type': SAFE_DOWNGRADE} for name in FORMATS])
        await_equal('the lowered levels', dict.fromkeys(FORMATS, 0), self.levels)
        self.restart_all(self.previous)
        self.begin_load()

    def a_new_node_uploads(self):
        """The active controller has not migrated anything, as when a machine has a server of each kind."""
        for number in (1, 2, 3):
            self.restart('node', number)
        self.run('topic', 'create', 'tiered', '-p', '1', '-c', 'remote.storage.enable=true', '-c', 'segment.ms=1000')

        def uploaded():
            self.run('produce', 'tiered', input='a record\n')
            return json.loads(self.run('status', '--wait', '-o', 'json'))['tiering']['remote_bytes'] > 0

        wait_until('an upload', HANG_SECONDS, uploaded)

    def the_formats_are_raised(self):
        expect('the levels without millrace upgrade', FORMATS, self.levels())
        self.roll(MILLRACE)
        self.run('upgrade')


class BesideTooOld(LoadedCluster):
    """`dev restart` does not wait for a server that is refused, so these steps start the programs themselves."""

    @contextlib.contextmanager
    def running_apart(self, program, role, number):
        """Gives the path of the server's log and its process, and stops it at the end."""
        log = os.path.join(self.home, f'{role}-{number}-apart.log')
        with open(log, 'w', encoding='utf-8') as output:
            process = ServerProcess([f'{program}-{role}', '--config', f'.local/{role}-{number}.properties'],
                                    cwd=self.home, stdout=output, stderr=output)
        try:
            yield log, process
        finally:
            process.stop()

    def await_refusal(self, server):
        wait_until(f'the refusal of {server}', HANG_SECONDS,
                   lambda: f'{server} runs release 0.7.0, and is refused' in self.problems())
        self.run_until_done('topic', 'create', 'meanwhile', '--if-not-exists', '--replicas', '2')


class BackTooLate(BesideTooOld):
    STEPS = ('start', 'the_previous_release_is_refused', 'nothing_is_lost')

    def start(self):
        self.up(MILLRACE)
        self.begin_load()

    def the_previous_release_is_refused(self):
        for role, number in (('controller', 103), ('node', 3)):
            self.run('dev', 'kill', role, str(number))
            self.run_until_done('topic', 'create', f'without-{role}', '--if-not-exists', '--replicas', '2')
            with self.running_apart(previous_release(), role, number):
                wait_until(f'the refusal of the {role}', HANG_SECONDS, lambda server=f'{role} {number}':
                           f'{server} runs release 0.8.0, and is refused: start it on' in self.problems())
            self.restart(role, number)


class TooOldServers(BesideTooOld):
    STEPS = ('start', 'a_node_is_refused', 'a_controller_is_refused', 'nothing_is_lost')

    def start(self):
        self.up(previous_release())  # whose files and levels the older release can read
        self.restart_all()
        self.begin_load()

    def is_refused(self, role, number):
        self.run('dev', 'kill', role, str(number))
        with self.running_apart(too_old_release(), role, number):
            self.await_refusal(f'{role} {number}')
        self.restart(role, number)

    def a_node_is_refused(self):
        self.is_refused('node', 3)

    def a_controller_is_refused(self):
        self.is_refused('controller', 103)


class UpgradedTooFar(BesideTooOld):
    STEPS = ('start', 'the_command_warns', 'a_controller_stays_apart', 'a_node_exits',
             'a_stop_and_a_start_succeed')

    def start(self):
        self.up(too_old_release())
        self.begin_load()

    def the_command_warns(self):
        said = self.refusal('upgrade', '--check', code=3)
        for server in ('controller 102', 'node 3'):
            expect_in('the check', f'{server} runs a release before', said)
        with open(os.path.join(self.home, '.local', 'profile'), encoding='utf-8') as file:
            nodes = re.search(r'(?m)^bootstrap=(.*)', file.read())[1]
        expect('a notice of mixed releases', False,
               'different releases' in command([MILLRACE, 'status', '--wait', '--bootstrap', nodes], HANG_SECONDS))

    def a_controller_stays_apart(self):
        self.run('dev', 'kill', 'controller', '103')
        with self.running_apart(MILLRACE, 'controller', 103) as (log, _):
            wait_until('the refusal', HANG_SECONDS, lambda: 'server_too_old' in pathlib.Path(log).read_text())
            self.run_until_done('topic', 'create', 'meanwhile', '--if-not-exists')
        self.restart('controller', 103, too_old_release())

    def a_node_exits(self):
        self.run('dev', 'kill', 'node', '3')
        with WATCH.allow_error_exits(), self.running_apart(MILLRACE, 'node', 3) as (log, process):
            expect('the exit code', 1, process.wait(HANG_SECONDS))
        expect_in('its log', 'the controllers run release 0.7.0, which is too old', pathlib.Path(log).read_text())
        self.restart('node', 3, too_old_release())

    def a_stop_and_a_start_succeed(self):
        self.run('dev', 'down', program=too_old_release())
        self.run('dev', 'up')
        self.nothing_is_lost()


def run(suite):
    for title, kind in (('from the previous release', FromPrevious), ('from old levels', FromOldLevels),
                        ('servers that are too old', TooOldServers), ('upgraded too far', UpgradedTooFar),
                        ('back too late', BackTooLate)):
        upgrade = kind()
        try:
            for step in kind.STEPS:
                if not suite.test(f'{title}: {step}', getattr(upgrade, step)):
                    break
        finally:
            upgrade.stop()
