"""A controller whose shutdown waits for the store. Its HTTP listener and console outlive its part in the quorum.
After its next start, it waits before it lets a restarted node upload."""
import contextlib
import fcntl
import signal
import socket
import subprocess
import time

from api_client import Api
from cluster import wait_until
from ports import free_port
from processes import BIN, Cluster
from stores import Folder
from suite import HANG_SECONDS, expect

SAMPLING_SECONDS = 3  # the console compares the metadata once a second


@contextlib.contextmanager
def reader_blocked(path):
    """Enters once another process hangs in opening the file, as on an unresponsive mount."""
    def take_lease():
        with contextlib.suppress(BlockingIOError):  # the file is being read
            return fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK) == 0
        return False

    with path.open('rb') as file:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # the default, SIGIO, would end this process
        wait_until('the lease', HANG_SECONDS, take_lease)
        wait_until('a reader', HANG_SECONDS, lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK)
        yield


def is_listening(server):
    with socket.socket() as probe:
        return probe.connect_ex(('127.0.0.1', server.port)) == 0


def console_outlives_quorum(suite):
    with Folder(suite.memory) as store:
        cluster = Cluster(suite, 'slow-stop', settings=store.settings, below=suite.memory, controller_settings={
            **store.settings, 'remote.backup.interval.ms': 1000, 'http.port': free_port()}).start()
        controller = cluster.controller_servers[0]
        api = Api(controller.settings['http.port'])
        try:
            wait_until('the marker', HANG_SECONDS, lambda: controller.says('store_marker_written'))
            expect('the overview', 200, api.raw('GET', '/api/v1/overview')[0])
            cluster.nodes[0].stop()  # so that only the controller reads the marker
            (marker,) = (name for name in store.names() if 'marker' in name)
            with reader_blocked(store.data / marker):
                controller.signal(signal.SIGTERM)
                wait_until('the listener to close', HANG_SECONDS, lambda: not is_listening(controller))
                time.sleep(SAMPLING_SECONDS)
                expect('the exit code while the store hangs', None, controller.process.poll())
                expect('readiness', 503, api.raw('GET', '/readyz')[0])
                for path in ('/metrics', '/api/v1/overview', '/api/v1/quorum', '/api/v1/events'):
                    expect(path, 200, api.raw('GET', path)[0])
            expect('the exit code', 0, controller.code())
        finally:
            cluster.stop()


def undo_deletion(cli):
    cli('topic', 'delete', 'orders', '--yes')
    cli('topic', 'undelete', 'orders')
    return 'orders'


def undo_trim(cli):
    printed = cli('topic', 'empty', 'orders', '--yes').stderr
    cli('topic', 'restore', *printed.partition('topic restore')[2].partition('\n')[0].split())
    return 'orders-old'


def removal_awaits_confirmation(suite, make_and_undo):
    def cli(*words, text=''):
        return subprocess.run([f'{BIN}/millrace', *words, '--bootstrap', cluster.bootstrap], input=text, text=True,
                              capture_output=True, check=False, timeout=HANG_SECONDS)

    with Folder(suite.memory) as store:
        cluster = Cluster(suite, make_and_undo.__name__, settings=store.settings, below=suite.memory,
                          controller_settings=store.settings).start()
        try:
            wait_until('the topic', HANG_SECONDS,
                       lambda: cli('topic', 'create', 'orders', '--config=remote.backup.enable=true',
                                   '--config=remote.backup.retention.ms=1d').returncode == 0)
            expect('the exit code of a backup', 0, cli('store', 'backup').returncode)
            for server in cluster.servers:
                server.stop()
                server.start()
                cluster.wait_ready()
            expect('the exit code of produce', 0, cli('produce', 'orders', text='lamp\n').returncode)
            expect('the records', 'lamp\n', cli('consume', make_and_undo(cli), '--exit', '--quiet').stdout)
        finally:
            cluster.stop()


def run(suite):
    suite.test('the console answers until the controller has stopped', console_outlives_quorum, suite)
    for name, make_and_undo in (('deletion', undo_deletion), ('trim', undo_trim)):
        suite.test(f'a {name} right after restarts gets its backup', removal_awaits_confirmation, suite, make_and_undo)
