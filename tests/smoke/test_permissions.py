"""A server's files are closed to other accounts, and servers still run on directories that they share or do not own."""
import contextlib
import os
import pathlib
import shutil
import stat
import subprocess
import tempfile

import pytest
from cluster import MILLRACE, wait_until
from ports import cluster_port
from suite import HANG_SECONDS, ServerProcess, command

ROLES = ('controller', 'node')
FIRST_USER, SECOND_USER, GROUP = 1000680000, 1000690000, 4711
as_root = pytest.mark.skipif(os.geteuid() != 0, reason='only root can act as other accounts')


def mode(path):
    return stat.S_IMODE(path.stat().st_mode)


def account(user, group, *further):
    groups = f'--groups={",".join(map(str, further))}' if further else '--clear-groups'
    return ['setpriv', f'--reuid={user}', f'--regid={group}', groups]


class Host:
    """A controller and a node with audit logs and a store, in a directory that every account may enter."""

    def __init__(self, top):
        self.top, self.port = top, cluster_port()
        top.chmod(0o755)
        for role in ROLES:  # other accounts may be unable to reach the build
            shutil.copyfile(f'{MILLRACE}-{role}', top / f'millrace-{role}')
            (top / f'millrace-{role}').chmod(0o755)
        for name in ('store', 'audit'):
            self.make(name, 0o755)

    def make(self, name, permissions, user=-1, group=-1):
        path = self.top / name
        path.mkdir(exist_ok=True)
        os.chown(path, user, group)
        path.chmod(permissions)
        return path

    def files(self):
        return [path for name in (*ROLES, 'store', 'audit') for path in (self.top / name).rglob('*')]

    def open_everything(self):
        """Gives the data the modes that earlier releases gave it."""
        for path in [*self.files(), *(self.top / role for role in ROLES)]:
            path.chmod(mode(path) | (0o005 if path.is_dir() else 0o004))

    def run(self, *words, **options):
        return command([MILLRACE, '-b', f'127.0.0.1:{self.port}', *words], HANG_SECONDS, **options)

    def succeeds(self, *words):
        return subprocess.run([MILLRACE, '-b', f'127.0.0.1:{self.port}', *words], capture_output=True, check=False,
                              timeout=HANG_SECONDS).returncode == 0

    def log(self, role):
        return (self.top / f'{role}.log').read_text()

    def start(self, role, launcher, umask):
        own = {'controller': ['node.id=9', f'listeners=CONTROLLER://127.0.0.1:{self.port + 1}',
                              f'metadata.log.dir={self.top}/controller'],
               'node': ['node.id=1', f'listeners=PLAINTEXT://127.0.0.1:{self.port}', f'log.dirs={self.top}/node']}
        config = self.top / f'{role}.properties'
        config.write_text('\n'.join([*own[role], f'controller.quorum.voters=9@127.0.0.1:{self.port + 1}', 'http.port=0',
                                     f'audit.log.file={self.top}/audit/{role}', 'audit.log.backups=2',
                                     f'remote.storage.url=file://{self.top}/store']))
        config.chmod(0o644)
        with (self.top / f'{role}.log').open('w') as log:
            return ServerProcess([self.top / f'millrace-{role}', '--config', config], launcher, log, umask=umask)

    @contextlib.contextmanager
    def serving(self, controller=(), node=None, umask=0o022):
        """The arguments are launchers. Without one of its own, the node has the controller's."""
        with contextlib.ExitStack() as stack:
            servers = []
            for role, launcher in zip(ROLES, (controller, node or controller), strict=True):
                servers.append(self.start(role, launcher, umask))
                stack.callback(servers[-1].stop)
            wait_until('the node', HANG_SECONDS,
                       lambda: any(server.poll() is not None for server in servers) or self.succeeds('topic', 'ls'))
            assert [server.poll() for server in servers] == [None, None], self.log('controller') + self.log('node')
            yield

    def write(self, text):
        """Adds a record, and returns the records so far."""
        self.run('produce', 'salaries', input=f'{text}\n')
        return self.run('consume', 'salaries', '--exit').split()

    def back_up(self):
        wait_until('a backup', HANG_SECONDS, lambda: self.succeeds('store', 'backup'))

    def fill(self):
        self.run('topic', 'create', 'salaries')
        assert self.write('first') == ['first']


@pytest.fixture
def host():
    with tempfile.TemporaryDirectory(prefix='millrace-permissions-') as top:
        yield Host(pathlib.Path(top))


def test_what_servers_create_is_closed(host):
    with host.serving():
        host.fill()
        host.back_up()
    assert any(b'first' in path.read_bytes() for path in (host.top / 'store').rglob('*') if path.is_file())
    created = [*host.files(), *(host.top / role for role in ROLES)]
    assert {path: oct(mode(path)) for path in created if mode(path) != (0o750 if path.is_dir() else 0o640)} == {}


def test_a_start_closes_the_top_directories_and_the_audit_logs(host):
    with host.serving():
        host.fill()
    for number in (2, 3):  # after a gap, and beyond audit.log.backups
        (host.top / f'audit/node.{number}').touch(0o640)
    host.open_everything()
    host.make('node', 0o2775)
    with host.serving():
        assert host.write('second') == ['first', 'second']
    assert [mode(host.top / name) for name in ('controller', 'node', 'audit')] == [0o750, 0o2770, 0o755]
    assert [path for path in (host.top / 'audit').iterdir() if mode(path) & stat.S_IRWXO] == []


@pytest.mark.parametrize('sharing', ['sticky', pytest.param('neighbour', marks=as_root),
                                     pytest.param('owner', marks=as_root)])
def test_a_directory_of_others_stays_open_but_not_the_data_in_it(host, sharing):
    with host.serving():
        host.fill()
    host.open_everything()
    permissions = 0o1777 if sharing == 'sticky' else 0o755
    for role in ROLES:
        host.make(role, permissions, FIRST_USER if sharing == 'owner' else -1)
        host.make(f'{role}/www', 0o755, FIRST_USER if sharing == 'neighbour' else -1)
    with host.serving():
        assert host.write('second') == ['first', 'second']
    for role, data in zip(ROLES, ('quorum', 'salaries-0'), strict=True):
        assert [mode(host.top / role / name) for name in ('.', 'www', data)] == [permissions, 0o755, 0o750]
        assert host.log(role).count('event=path_stays_open') == 1


@as_root
def test_the_setgid_bit_of_another_group_stays(host):
    for name in (*ROLES, 'store', 'audit'):
        host.make(name, 0o2755, FIRST_USER, GROUP)
    with host.serving(account(FIRST_USER, FIRST_USER)):
        host.fill()
    assert [mode(host.top / role) for role in ROLES] == [0o2755, 0o2755]
    assert {(path.stat().st_gid, mode(path) & stat.S_IRWXO) for path in host.files()} == {(GROUP, 0)}


@as_root
@pytest.mark.parametrize(('permissions', 'owners', 'groups'), [
    pytest.param(0o775, (1000, 0), (0,), id='group 0'),
    pytest.param(0o775, (FIRST_USER, 0), (0,), id='group 0 and a directory of the first user'),
    pytest.param(0o2775, (0, GROUP), (1, GROUP), id='fsGroup')])
def test_another_user_id_takes_over_with_the_umask_of_the_image(host, permissions, owners, groups):
    for name in (*ROLES, 'store', 'audit'):
        host.make(name, permissions, *owners)
    with host.serving(account(FIRST_USER, *groups), umask=0o002):
        host.fill()
    with host.serving(account(SECOND_USER, *groups), umask=0o002):
        assert host.write('second') == ['first', 'second']
        host.back_up()
    assert [path for path in host.files() if mode(path) & stat.S_IRWXO] == []


@as_root
def test_accounts_of_one_group_share_a_store(host):
    for role, user in zip(ROLES, (FIRST_USER, SECOND_USER), strict=True):
        host.make(role, 0o755, user, user)
    for name in ('store', 'audit'):
        host.make(name, 0o2775, FIRST_USER, GROUP)
    with host.serving(account(FIRST_USER, FIRST_USER, GROUP), account(SECOND_USER, SECOND_USER, GROUP), umask=0o002):
        host.fill()
        host.back_up()
    objects = [path for path in (host.top / 'store').rglob('*') if path.is_file()]
    assert {(path.stat().st_uid, mode(path)) for path in objects} == {(FIRST_USER, 0o660), (SECOND_USER, 0o660)}
