"""What operators and their scripts see of trouble: `--check-config`, `millrace status`, /readyz and metrics."""
import contextlib
import ctypes
import http.client
import json
import os
import pathlib
import re
import resource
import subprocess
import tempfile

import unclean_election
import wire
from cluster import MILLRACE, UP_SECONDS, Cluster, wait_until
from ports import cluster_port, free_port
from round_trips import commands_ask_the_servers_side_by_side
from suite import BUILD, ServerProcess, Skip, command, expect, expect_in

SECONDS = 120
SAFE_DOWNGRADE = 2
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207


def check_config(role, lines):
    """Returns the exit code and the error output of the role's server for a file with these additional lines."""
    with tempfile.NamedTemporaryFile('w', dir=BUILD) as file:
        file.write('\n'.join(['node.id=1', 'controller.quorum.voters=1@127.0.0.1:9093', *lines, '']))
        file.flush()
        done = subprocess.run([f'{MILLRACE}-{role}', '--config', file.name, '--check-config'], capture_output=True,
                              text=True, timeout=SECONDS, check=False)
    return done.returncode, done.stderr


def check_reports_all_problems():
    for role in ('node', 'controller'):
        code, errors = check_config(role, ['no.such.key=1', 'http.port=none'])
        expect(f'whether the {role} accepts the file', False, code == 0)
        for key in ('no.such.key', 'http.port'):
            expect_in(f'errors of the {role}', key, errors)


def check_names_keys_without_effect():
    for role in ('node', 'controller'):
        code, errors = check_config(role, ['offsets.retention.minute=3', 'num.io.threads=3'])
        expect(f'the exit code of the {role}', 0, code)
        expect_in(f'warnings of the {role}', 'offsets.retention.minute, num.io.threads', errors)


def check_opens_key_files():
    for role, listener in (('node', 'SSL'), ('controller', 'CONTROLLER')):
        code, errors = check_config(role, [f'listeners={listener}://127.0.0.1:9093', 'ssl.keystore.location=absent.pem',
                                           'listener.security.protocol.map=SSL:SSL,CONTROLLER:SSL'])
        expect(f'whether the {role} accepts the file', False, code == 0)
        expect_in(f'errors of the {role}', 'absent.pem', errors)


def problems_of(cluster):
    """Returns the exit code of `status`, and the messages of its problems by name."""
    done = subprocess.run([MILLRACE, '-b', cluster.bootstrap, 'status', '-o', 'json'], capture_output=True, text=True,
                          timeout=SECONDS, check=False)
    return done.returncode, {problem['name']: problem['message'] for problem in json.loads(done.stdout)['problems']}


def exhaust_descriptors(cluster):
    """Leaves node 1 without a free descriptor until it has failed to accept a connection."""
    pid = int(pathlib.Path(cluster.directory, 'node-1.pid').read_text().split()[0])
    log = pathlib.Path(cluster.directory, 'node-1.log')
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    with wire.Connection(cluster.bootstrap):
        wait_until('a failed accept', SECONDS, lambda: 'event=accept_failed' in log.read_text())
    resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)


def loops_fit_the_open_file_limit():
    with tempfile.TemporaryDirectory(prefix='health-', dir=BUILD) as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        try:
            command(['prlimit', '--nofile=384', MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--nodes', '1',
                     '--controllers', '1', '--port', str(cluster_port()), '--set', 'num.loops=64'], UP_SECONDS)
            command([MILLRACE, '-b', cluster.bootstrap, 'topic', 'create', 'written'], SECONDS)
            command([MILLRACE, '-b', cluster.bootstrap, 'produce', 'written'], SECONDS, input='one\n')
            code, problems = problems_of(cluster)
            expect('exit code with fewer loops', 0, code)
            expect_in('the notice', 'only 3 event loops: raise it to at least 8192', problems['loops_limited'])
            exhaust_descriptors(cluster)
            code, problems = problems_of(cluster)
            expect('exit code after descriptors ran out', 1, code)
            expect_in('the problem', 'raise the open file limit', problems['out_of_descriptors'])
        finally:
            cluster.dev('down')
        expect_in('the log', 'event=loops_limited loops=3 wanted=64 open_files_needed=8192',
                  pathlib.Path(cluster.directory, 'node-1.log').read_text())


def nodes_at_one_address_are_unhealthy():
    with tempfile.TemporaryDirectory(prefix='health-', dir=BUILD) as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        try:
            command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--nodes', '1', '--controllers', '1',
                     '--port', str(cluster_port())], UP_SECONDS)
            settings = ('node.id=2', f'log.dirs={folder}/second', f'http.port={free_port()}',
                        f'listeners=PLAINTEXT://127.0.0.1:{free_port()}',
                        f'advertised.listeners=PLAINTEXT://{cluster.bootstrap}')
            verdict = f'Unhealthy: the address of node 2, {cluster.bootstrap}, leads to node 1'
            with ServerProcess([f'{MILLRACE}-node', '--config', f'{cluster.directory}/node-1.properties',
                                *(word for each in settings for word in ('--set', each))]) as second:
                try:
                    wait_until(verdict, SECONDS, lambda: verdict in subprocess.run(
                        [MILLRACE, '-b', cluster.bootstrap, 'status'], capture_output=True, text=True,
                        timeout=SECONDS, check=False).stdout)
                finally:
                    second.kill()
        finally:
            cluster.dev('down')


def a_server_is_not_ready_before_its_address_has_spread():
    delay = 'advertised.listeners.delay.ms=600000'
    with tempfile.TemporaryDirectory(prefix='health-', dir=BUILD) as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        try:
            command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--nodes', '1', '--controllers', '1',
                     '--port', str(cluster_port()), '--set', delay, '--set-controller', delay], UP_SECONDS)
            for file in pathlib.Path(cluster.directory).glob('*.properties'):
                port = re.search(r'^http\.port=(\d+)', file.read_text(), re.MULTILINE)[1]
                with contextlib.closing(http.client.HTTPConnection('127.0.0.1', int(port), timeout=SECONDS)) as probe:
                    probe.request('GET', '/readyz')
                    response = probe.getresponse()
                    expect(f'the readiness of {file.stem}', http.client.SERVICE_UNAVAILABLE, response.status)
                    expect_in('the reason', 'advertised.listeners.delay.ms', response.read().decode())
            command([MILLRACE, '-b', cluster.bootstrap, 'topic', 'create', 'served'], SECONDS)
        finally:
            cluster.dev('down')


def a_node_that_waits_is_not_called_silent():
    """The same cluster shows the notice restart_pending, which the Helm chart causes before such a wait."""
    def findings():
        done = subprocess.run([MILLRACE, '-b', cluster.bootstrap, 'doctor', '-o', 'json'], capture_output=True,
                              text=True, timeout=SECONDS, check=False)
        return {each['problem']: each['message'] for each in json.loads(done.stdout)['findings']}

    with tempfile.TemporaryDirectory(prefix='health-', dir=BUILD) as folder:
        cluster, outdated = Cluster(directory=os.path.join(folder, 'cluster')), pathlib.Path(folder, 'outdated')
        try:
            command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--nodes', '2', '--controllers', '1',
                     '--port', str(cluster_port()), '--set', f'restart.notice.file={outdated}',
                     '--set', 'min.insync.replicas=1'], UP_SECONDS)
            command([MILLRACE, '-b', cluster.bootstrap, 'topic', 'create', 'held', '-p', '2', '-r', '2'], SECONDS)
            expect('a notice without the file', False, 'restart_pending' in problems_of(cluster)[1])
            outdated.touch()
            expect('a notice with the file', True, 'restart_pending' in problems_of(cluster)[1])
            cluster.kill('node', 2)
            wait_until('a fenced node', SECONDS, lambda: 'node_fenced' in findings())
            with subprocess.Popen([f'{MILLRACE}-node', '--config', f'{cluster.directory}/node-2.properties', '--set',
                                   'advertised.listeners.delay.ms=600000'], cwd=cluster.directory,
                                  stderr=subprocess.DEVNULL) as node:
                try:
                    wait_until('a node that waits', SECONDS, lambda: 'node_awaits_address' in findings())
                    expect('doctor calls it silent', False, 'node_fenced' in findings())
                    expect_in('status', 'runs and waits another ', problems_of(cluster)[1]['node_awaits_address'])
                finally:
                    node.kill()
            wait_until('a node that has died meanwhile', SECONDS, lambda: 'node_fenced' in findings())
        finally:
            cluster.dev('down')


def await_voters(cluster, online):
    """With the address of one controller, and with that of a node only."""
    def ask(*words):
        return subprocess.run([MILLRACE, *words], capture_output=True, text=True, timeout=SECONDS, check=False).stdout

    for given in (('-C', cluster.controllers.split(',')[-1]), ('-b', cluster.bootstrap)):
        wait_until(f'{online} voters with {given}', SECONDS,
                   lambda given=given: f'Controllers   {online} of 3 online' in ask('status', *given))
    finding = '3 of 3 voters' if online == 3 else 'does not respond to the active one'
    wait_until(finding, SECONDS, lambda: finding in ask('doctor', '-b', cluster.bootstrap))


def default_http_ports_do_not_collide():
    """Each order of starting has a network namespace of its own."""
    script = """
        ip link set lo up
        for role in "$@"; do
            "$0-$role" --config $role.properties >$role.log 2>&1 &
            until grep -qs 'event=http_.*listening' $role.log; do sleep 0.05; done
        done
        "$0" -b localhost status --wait --timeout 60 >&2
        "$0" -b localhost generate prometheus -o json"""
    # LeakSanitizer finds its process in /proc by its id, so the PID namespace needs its own /proc.
    isolated = ['unshare', '--map-root-user', '--net', '--pid', '--mount-proc', '--kill-child']
    if subprocess.run([*isolated, 'ip', 'link'], capture_output=True, check=False).returncode != 0:
        raise Skip('network namespaces are not available')
    for order, ports in ((('node', 'controller'), ['9644', '9645']), (('controller', 'node'), ['9646', '9644'])):
        with tempfile.TemporaryDirectory(prefix='health-', dir=BUILD) as folder:
            for role, own in (('node', 'PLAINTEXT://localhost:9092\nlog.dirs'),
                              ('controller', 'CONTROLLER://localhost:9093\nmetadata.log.dir')):
                pathlib.Path(folder, f'{role}.properties').write_text(
                    f'node.id=1\ncontroller.quorum.voters=1@localhost:9093\nlisteners={own}={role}\n')
            printed = command([*isolated, 'sh', '-ec', script, os.path.abspath(MILLRACE), *order], SECONDS, cwd=folder)
            expect('ports of node and controller', ports, re.findall(r':(96\d\d)"', printed))


def quorum_asks_for_a_majority():
    with tempfile.TemporaryDirectory(prefix='health-', dir=BUILD) as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        try:
            command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--nodes', '1',
                     '--port', str(cluster_port())], UP_SECONDS)
            for online, member in zip((3, 2), cluster.members('controller'), strict=False):
                await_voters(cluster, online)
                cluster.kill('controller', member)
            words = [MILLRACE, 'quorum', '--controllers', cluster.controllers, '--timeout', '1']
            wait_until('a hint about the majority', SECONDS, lambda: 'a majority of the controllers' in subprocess.run(
                words, capture_output=True, text=True, timeout=SECONDS, check=False).stderr)
            words[1:2] = ['user', 'ls']
            expect_in('a list without a quorum', 'may be outdated', subprocess.run(
                words, capture_output=True, text=True, timeout=SECONDS, check=False).stderr)
        finally:
            cluster.dev('down')


@contextlib.contextmanager
def main_thread_suspended(pid):
    """A signal would also suspend the thread that serves the probes."""
    ptrace = ctypes.CDLL(None).ptrace
    if ptrace(PTRACE_SEIZE, pid, None, None) != 0:
        raise Skip('ptrace is not permitted')
    try:
        ptrace(PTRACE_INTERRUPT, pid, None, None)
        os.waitpid(pid, 0)
        yield
    finally:
        ptrace(PTRACE_DETACH, pid, None, None)


class Health:
    """A cluster of one controller and one node. `status` is given only the node's address."""

    def __init__(self, folder):
        self.cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        self.http_ports = {}

    def start(self):
        command([MILLRACE, 'dev', 'up', '--dir', self.cluster.directory, '--controllers', '1', '--nodes', '1',
                 '--port', str(cluster_port()), '--set', 'broker.heartbeat.interval.ms=200'], UP_SECONDS)
        for role in ('controller', 'node'):
            port = self.http_ports[role] = free_port()
            path = next(pathlib.Path(self.cluster.directory).glob(f'{role}-*.properties'))
            path.write_text(re.sub(r'(?m)^http.port=.*$', '', path.read_text()) + f'\nhttp.port={port}\n')
            self.cluster.restart(role, self.cluster.members(role)[0])

    def status(self):
        return subprocess.run([MILLRACE, 'status', '--bootstrap', self.cluster.bootstrap, '--timeout', '2'],
                              capture_output=True, text=True, timeout=SECONDS, check=False)

    def get(self, role, path):
        """Returns the status code and the lines of the body."""
        connection = http.client.HTTPConnection('127.0.0.1', self.http_ports[role], timeout=SECONDS)
        try:
            connection.request('GET', path)
            response = connection.getresponse()
            return response.status, response.read().decode().splitlines()
        finally:
            connection.close()

    def readiness(self, role='node'):
        return self.get(role, '/readyz')[0]

    def wait_until_well(self):
        wait_until('a healthy cluster', SECONDS, lambda: self.status().returncode == 0)
        wait_until('a ready node', SECONDS, lambda: self.readiness() == http.client.OK)

    def controller_is_ready_and_has_metrics(self):
        samples = {'kafka_controller_kafkacontroller_activecontrollercount 1', 'kafka_brokers 1',
                   'kafka_controller_kafkacontroller_activebrokercount 1',
                   'kafka_server_raftmetrics_current_state{current_state="leader"} 1'}
        wait_until('a ready controller', SECONDS, lambda: self.readiness('controller') == http.client.OK)
        wait_until(f'the samples {samples}', SECONDS, lambda: samples <= set(self.get('controller', '/metrics')[1]))

    def a_server_with_a_stalled_loop_is_not_ready(self):
        self.wait_until_well()
        for member in json.loads(self.cluster.dev('status', '-o', 'json'))['members']:
            role = member['role']
            wait_until(f'a ready {role}', SECONDS, lambda role=role: self.readiness(role) == http.client.OK)
            with main_thread_suspended(member['pid']):
                code, lines = self.get(role, '/readyz')
                others = [self.get(role, path)[0] for path in ('/livez', '/startupz')]
            expect(f'the probes of the {role}', [503, 200, 200], [code, *others])
            expect_in('the reason', 'event loop is not responding', lines[0])
            self.wait_until_well()

    def status_names_a_pending_upgrade(self):
        self.wait_until_well()
        with wire.Connection(self.cluster.bootstrap) as connection:
            response = connection.ask('UpdateFeatures', 2, feature_updates=[
                {'feature': 'group.version', 'max_version_level': 0, 'upgrade_type': SAFE_DOWNGRADE}])
        expect('error of the downgrade', 0, response['error_code'])
        wait_until('a notice of the upgrade', SECONDS, lambda: 'millrace upgrade' in self.status().stdout)
        self.wait_until_well()
        done = subprocess.run([MILLRACE, 'upgrade', '--bootstrap', self.cluster.bootstrap], capture_output=True,
                              text=True, timeout=SECONDS, check=True)
        expect_in('the upgrade', 'raised group.version from 0 to 1', done.stderr)
        wait_until('no notice', SECONDS, lambda: 'millrace upgrade' not in self.status().stdout)
        done = subprocess.run([MILLRACE, 'upgrade', '--bootstrap', self.cluster.bootstrap], capture_output=True,
                              text=True, timeout=SECONDS, check=True)
        expect_in('a second upgrade', 'nothing to upgrade', done.stderr)

    def status_is_unhealthy_without_controllers(self):
        done = self.status()
        expect_in('status', 'Unhealthy', done.stdout)
        expect('exit code', 1, done.returncode)

    def node_is_not_ready_without_controllers(self):
        wait_until('a node that is not ready', SECONDS, lambda: self.readiness() == http.client.SERVICE_UNAVAILABLE)

    def status_knows_nothing_of_a_stopped_cluster(self):
        self.cluster.kill('node', self.cluster.members('node')[0])
        expect_in('status', 'Topics        unknown\nAccess        unknown\n', self.status().stdout)

    def both_recover_with_the_controller(self):
        self.cluster.restart('controller', self.cluster.members('controller')[0])
        self.wait_until_well()


def run(suite):
    for test in (check_reports_all_problems, check_names_keys_without_effect, check_opens_key_files,
                 loops_fit_the_open_file_limit, default_http_ports_do_not_collide, quorum_asks_for_a_majority,
                 nodes_at_one_address_are_unhealthy, commands_ask_the_servers_side_by_side,
                 a_server_is_not_ready_before_its_address_has_spread, a_node_that_waits_is_not_called_silent,
                 unclean_election.records_lost_to_an_election_can_be_produced_again,
                 unclean_election.records_set_aside_need_no_transaction_index):
        suite.test(test.__name__, test)
    with tempfile.TemporaryDirectory(prefix='health-', dir=BUILD) as folder:
        health = Health(folder)
        try:
            health.start()
            suite.test('controller_is_ready_and_has_metrics', health.controller_is_ready_and_has_metrics)
            suite.test('a_server_with_a_stalled_loop_is_not_ready', health.a_server_with_a_stalled_loop_is_not_ready)
            suite.test('status_names_a_pending_upgrade', health.status_names_a_pending_upgrade)
            health.cluster.kill('controller', health.cluster.members('controller')[0])
            for test in (health.node_is_not_ready_without_controllers, health.status_is_unhealthy_without_controllers,
                         health.both_recover_with_the_controller, health.status_knows_nothing_of_a_stopped_cluster):
                suite.test(test.__name__, test)
        finally:
            health.cluster.dev('down')
