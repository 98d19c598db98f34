"""Who knows a password gets in, by every client and mechanism, and who does not is told so. No secret is shown."""
import glob
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import urllib.request

import clients
from cluster import MILLRACE, UP_SECONDS
from ports import cluster_port
from suite import BUILD, HERE, Failure, command, expect, expect_in

SECONDS = 90
MECHANISMS = ('PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512')
MEMBER, ALICE, PAULA = 'member-hidden-7f3a', 'alice-hidden-7f3a', 'paula-hidden-7f3a'
SECRETS = (MEMBER, ALICE, PAULA)
JAAS = 'org.apache.kafka.common.security.'
SETTINGS = (
    'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    f'sasl.jaas.config={JAAS}scram.ScramLoginModule required username="member" password="{MEMBER}";',
    f'plain.sasl.jaas.config={JAAS}plain.PlainLoginModule required username="member" password="{MEMBER}" '
    f'user_paula="{PAULA}";',
    'sasl.enabled.mechanisms=' + ','.join(MECHANISMS),
)
# What a client says of a wrong password. kafka-python does not read the answer to PLAIN, from Kafka neither.
REFUSED = {('kafka_python', 'PLAIN'): 'disconnected'}


def programs():
    """First words of each client's program; BOOTSTRAP MECHANISM USER PASSWORD follow."""
    scripts = os.path.join(HERE, 'clients')
    for name in ('librdkafka', 'kafka_python', 'aiokafka'):
        yield name, lambda name=name: [clients.venv_python(), '-B', os.path.join(scripts, 'sign_in.py'), name]
    yield 'java', lambda: clients.java('client') + ['SignIn']
    yield 'go', lambda: [clients.go_program(), 'sign_in']
    yield 'kafkajs', lambda: [clients.needs('node'), os.path.join(scripts, 'sign_in_kafkajs.js'),
                              clients.kafkajs()]


class Secured:
    """A cluster of one node whose listeners want a password."""

    def __init__(self, directory):
        self.directory = directory
        port = cluster_port()
        self.bootstrap = f'127.0.0.1:{port}'
        self.files = os.path.join(directory, 'files')
        os.mkdir(self.files)
        for name, password in (('member', MEMBER), ('alice', ALICE)):
            self.write(name + '.conf', f'security.protocol=SASL_PLAINTEXT\nsasl.username={name}\n'
                                       f'sasl.password={password}\n')
        words = ['dev', 'up', '--port', str(port), '--nodes', '1', '--controllers', '1', '--dir',
                 os.path.join(directory, 'cluster')]
        for setting in SETTINGS:
            words += ['--set', setting, '--set-controller', setting]
        self.run('member', *words)
        self.write('alice.secret', ALICE + '\n')
        self.run('member', '-b', self.bootstrap, 'user', 'create', 'alice', '--password-file',
                 os.path.join(self.files, 'alice.secret'))

    def write(self, name, text):
        with open(os.open(os.path.join(self.files, name), os.O_WRONLY | os.O_CREAT, 0o600), 'w',
                  encoding='utf-8') as file:
            file.write(text)

    def run(self, user, *words):
        return command([MILLRACE, *words, '-X', '@' + os.path.join(self.files, user + '.conf')], UP_SECONDS)

    def stop(self):
        command([MILLRACE, 'dev', 'down', '--purge', '--dir', os.path.join(self.directory, 'cluster')], UP_SECONDS)


def gets_in(cluster, name, find, mechanism):
    words = [*find(), cluster.bootstrap, mechanism]
    expect('with the right password', 'in\n', command([*words, 'alice', ALICE], SECONDS))
    told = command([*words, 'alice', 'wrong'], SECONDS)
    expect_in('with a wrong one', 'refused', told)
    expect_in('what the client was told', REFUSED.get((name, mechanism), 'uthentication'), told)


def users_of_the_file_get_in(cluster):
    words = [clients.venv_python(), '-B', os.path.join(HERE, 'clients', 'sign_in.py'), 'librdkafka', cluster.bootstrap]
    expect('by PLAIN', 'in\n', command([*words, 'PLAIN', 'paula', PAULA], SECONDS))
    expect_in('by SCRAM', 'refused', command([*words, 'SCRAM-SHA-512', 'paula', PAULA], SECONDS))


def a_user_of_the_file_has_one_password(cluster):
    words = [clients.venv_python(), '-B', os.path.join(HERE, 'clients', 'sign_in.py'), 'librdkafka', cluster.bootstrap]
    cluster.run('member', '-b', cluster.bootstrap, 'user', 'create', 'paula', '--password-file',
                os.path.join(cluster.files, 'alice.secret'))
    deletion = subprocess.run([MILLRACE, '-b', cluster.bootstrap, 'user', 'delete', 'paula', '--yes', '-X',
                               '@' + os.path.join(cluster.files, 'member.conf')],
                              check=False, capture_output=True, text=True, timeout=UP_SECONDS)
    expect('code of a deletion', 1, deletion.returncode)
    expect_in('why it is refused', 'the JAAS text of node 1 has user_paula', deletion.stderr)
    expect('with the new password', 'in\n', command([*words, 'PLAIN', 'paula', ALICE], SECONDS))
    expect_in('with that of the file', 'refused', command([*words, 'PLAIN', 'paula', PAULA], SECONDS))


def commands_sign_in(cluster):
    cluster.run('alice', '-b', cluster.bootstrap, 'topic', 'create', 'mine')
    expect_in('status', 'every authenticated client has full access',
              cluster.run('alice', '-b', cluster.bootstrap, 'status'))
    done = subprocess.run([MILLRACE, '-b', cluster.bootstrap, '-X', '@' + os.path.join(cluster.files, 'alice.conf'),
                           '-X', 'sasl.password=wrong', 'topic', 'ls'], check=False, capture_output=True, text=True,
                          timeout=UP_SECONDS)
    expect('code with a wrong password', 1, done.returncode)
    expect_in('what is told', 'invalid user name or password', done.stderr)
    expect_in('the hint', 'check sasl.username, sasl.password', done.stderr)
    done = subprocess.run([MILLRACE, '-b', cluster.bootstrap, 'status'], check=False, capture_output=True, text=True,
                          timeout=UP_SECONDS)
    expect_in('status without credentials', 'requires SASL', done.stdout)
    done = subprocess.run([MILLRACE, '-b', cluster.bootstrap, '-X', '@' + os.path.join(cluster.files, 'alice.conf'),
                           'user', 'create', 'member', '--password-file', os.path.join(cluster.files, 'alice.secret')],
                          check=False, capture_output=True, text=True, timeout=UP_SECONDS)
    expect('error lines for one user', 1, done.stderr.count('cannot create user member'))


def nobody_shows_a_secret(cluster):
    shown = {'config get': cluster.run('alice', '-b', cluster.bootstrap, 'config', 'get', 'node', '1', '--all', '-o',
                                       'json'),
             'user ls': cluster.run('alice', '-b', cluster.bootstrap, 'user', 'ls', '-o', 'json')}
    settings = {row['key']: row['value'] for row in json.loads(shown['config get'])['configs']}
    expect('sasl.jaas.config', None, settings['sasl.jaas.config'])
    with urllib.request.urlopen(f'http://127.0.0.1:{settings["http.port"]}/metrics', timeout=SECONDS) as page:
        shown['metrics'] = page.read().decode()
    for path in glob.glob(os.path.join(cluster.directory, 'cluster', '*.log')):
        with open(path, encoding='utf-8', errors='replace') as file:
            shown[path] = file.read()
    for path in glob.glob('/proc/[0-9]*/cmdline'):
        try:
            with open(path, 'rb') as file:
                shown[path] = file.read().decode(errors='replace')
        except OSError:
            pass  # it has ended
    for where, text in shown.items():
        for secret in SECRETS:
            if secret in text:
                raise Failure(f'{where} shows {secret}')


def side_by_side(suite, tests):
    """Each of `tests` is the arguments of suite.test."""
    threads = [threading.Thread(target=suite.test, args=test) for test in tests]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def run(suite):
    directory = tempfile.mkdtemp(prefix='logins-', dir=BUILD)
    cluster = Secured(directory)
    try:
        for name, find in programs():
            tests = [(f'{name} by {mechanism}', gets_in, cluster, name, find, mechanism) for mechanism in MECHANISMS]
            if name == 'kafka_python':  # it retries a wrong password for half a minute
                side_by_side(suite, tests)
            else:
                for test in tests:
                    suite.test(*test)
        suite.test('users of the configuration', users_of_the_file_get_in, cluster)
        suite.test('a user of the configuration has one password', a_user_of_the_file_has_one_password, cluster)
        suite.test('commands', commands_sign_in, cluster)
        suite.test('no secret is shown', nobody_shows_a_secret, cluster)
    finally:
        cluster.stop()
        shutil.rmtree(directory, ignore_errors=True)
    sys.stdout.flush()
