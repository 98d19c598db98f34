"""The clients of docs/examples against a cluster with TLS, SCRAM and ACLs, with the rights of docs/clients.md."""
import os
import re
import signal
import subprocess
import tempfile

import clients
from acl_commands import Teams
from cluster import wait_until
from suite import BUILD, HANG_SECONDS, HERE, ROOT, Failure, command, expect

EXAMPLES = os.path.join(ROOT, 'docs', 'examples')
PASSWORD = 'p\\a"ss'  # needs escapes in sasl.jaas.config
JVM_TERMINATED = 128 + signal.SIGTERM
ABORT = """
import client, sys
producer = client.Producer(client.connection() | {'transactional.id': 'aborts'})
producer.init_transactions()
producer.begin_transaction()
for partition in range(3):
    producer.produce(sys.argv[1], 'aborted', partition=partition)
producer.flush()
producer.abort_transaction()
producer.close()
"""
# Runs a Python program, and exits with 3 if it leaves a client open. The client's threads would race with OpenSSL's
# exit handler, which crashes only a few runs in a hundred. A joined thread can stay in /proc for a moment.
WITH_THREAD_CHECK = f"""
import os, runpy, sys, time
try:
    runpy.run_path(sys.argv.pop(1), run_name='__main__')
finally:
    deadline = time.monotonic() + {HANG_SECONDS / 4}
    while len(os.listdir('/proc/self/task')) > 1:
        if time.monotonic() > deadline:
            print('client threads are still running', file=sys.stderr, flush=True)
            os._exit(3)
        time.sleep(0.01)
"""


def expect_versions(pattern, example, tested):
    """The examples run with the suite's downloads, so they must name the same versions."""
    named = set(re.findall(pattern, clients.contents(os.path.join(EXAMPLES, example))))
    expect(f'versions in {example}', set(re.findall(pattern, tested)), named)


def java():
    pom = clients.contents(clients.pom_of('client'))
    expect_versions(r'<artifactId>.*\s*<version>.*', 'java/pom.xml', pom)
    source = os.path.join(EXAMPLES, 'java', 'Client.java')
    jars, classes = clients.java_jars('client') + '/*', os.path.join(BUILD, 'example-java')
    words = [clients.needs('javac'), '-Xlint:all', '-Werror', '-d', classes, '-cp', jars]
    clients.fetched('example-java', pom + clients.contents(source), lambda: command([*words, source], HANG_SECONDS))
    return ['java', *clients.JAVA_OPTIONS, '-cp', f'{classes}:{jars}', 'Client']


def go():
    expect_versions(r'\S+ v\d\S+', 'go/go.mod', clients.contents(os.path.join(HERE, 'go', 'go.mod')))
    folder = os.path.join(EXAMPLES, 'go')
    program = clients.go_build(folder, 'example-go', ('main.go',))
    expect('files that gofmt would change', '', command(['gofmt', '-l', folder], HANG_SECONDS))
    command(['go', 'vet'], clients.FETCH_SECONDS, cwd=folder)
    return [program]


def python():
    expect_versions('confluent-kafka==.*', 'python/requirements.txt', '\n'.join(clients.REQUIREMENTS))
    return [clients.venv_python(), '-Bc', WITH_THREAD_CHECK, os.path.join(EXAMPLES, 'python', 'client.py')]


class Example:
    """Its topic and its group are named after its language."""

    def __init__(self, teams, name):
        self.teams = teams
        self.name = name
        self.words = []
        self.environment = dict(os.environ, KAFKA_BOOTSTRAP=teams.bootstrap, KAFKA_USER='shop', KAFKA_PASSWORD=PASSWORD,
                                KAFKA_CA_FILE=os.path.join(teams.local, 'tls', 'authority.pem'))

    def build(self, find):
        self.words = find()

    def round_trip(self, lines):
        command([*self.words, 'produce', self.name], HANG_SECONDS, input='\n'.join(lines) + '\n', env=self.environment)
        with tempfile.NamedTemporaryFile() as output, subprocess.Popen(
                [*self.words, 'consume', self.name, self.name], stdout=output, env=self.environment) as consumer:
            try:
                wait_until('the records', HANG_SECONDS, lambda: consumer.poll() is not None
                           or set(lines) <= set(clients.contents(output.name).splitlines()))
                consumer.terminate()
                expect('exit code', JVM_TERMINATED if self.name == 'java' else 0, consumer.wait(HANG_SECONDS))
            finally:
                consumer.kill()
            expect('records', sorted(lines), sorted(clients.contents(output.name).splitlines()))
        expect('members left', [], self.teams.json(f'group describe {self.name}')['groups'][0]['members'])

    def resumes(self):
        command([clients.venv_python(), '-Bc', ABORT, self.name], HANG_SECONDS, env=self.environment,
                cwd=os.path.join(EXAMPLES, 'python'))
        for first in (0, 1000):
            self.round_trip([f'order {number}' for number in range(first, first + 1000)] + ['long' * 20000])

    def fails(self, line, variables, reason):
        done = subprocess.run([*self.words, *line.split()], input='order\n', env=self.environment | variables,
                              capture_output=True, text=True, check=False, timeout=HANG_SECONDS)
        if done.returncode != 1 or not re.search(reason, done.stderr, re.IGNORECASE):
            raise Failure(f'expected exit code 1 and {reason!r}, got {done.returncode} and:\n{done.stderr}')


def check(suite, example, other_authority):
    name = example.name
    suite.test(f'{name} produces, consumes, leaves its group and resumes', example.resumes)
    modes = {'produce': f'produce {name}', 'consume': f'consume {name} {name}'}
    cases = [('produce without Write', 'produce read-only', {}, 'topic_?authorization'),
             ('consume without Read on the topic', f'consume write-only {name}', {}, 'topic_?authorization'),
             ('consume without Read on the group', f'consume {name} other', {}, 'group_?authorization')]
    for mode, line in modes.items():
        cases += [(f'{mode} with a wrong password', line, {'KAFKA_PASSWORD': 'wrong'}, 'authentication.failed'),
                  (f'{mode} with an untrusted certificate', line, {'KAFKA_CA_FILE': other_authority}, 'certificat')]
    for what, *case in cases:
        suite.test(f'{name} fails to {what}', example.fails, *case)


def run(suite):
    languages = {'java': java, 'go': go, 'python': python}
    teams = Teams()
    try:
        teams.start()
        for topic in (*languages, 'read-only', 'write-only'):
            teams.run(f'topic create {topic} --partitions 3')
        for name in languages:
            teams.run(f'acl add shop producer topic:{name} topic:write-only')
            teams.run(f'acl add shop consumer topic:{name} topic:read-only group:{name}')
        teams.run('acl add shop transactional txn:aborts')
        teams.user('shop', PASSWORD)  # last: a node that knows the user has the ACLs too
        other_authority = os.path.join(teams.home, 'other.pem')
        command([clients.needs('openssl', 'openssl'), 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-keyout',
                 os.path.join(teams.home, 'other.key'), '-out', other_authority, '-subj', '/CN=other'], HANG_SECONDS)
        for name, find in languages.items():
            example = Example(teams, name)
            if suite.test(f'{name} builds with the tested client', example.build, find):
                check(suite, example, other_authority)
    finally:
        teams.stop()
