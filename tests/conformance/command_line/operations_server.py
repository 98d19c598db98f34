"""`millrace server` as a cluster of its own, for the part `operations`."""
import itertools
import os
import shutil
import subprocess

import topics
from cluster import MILLRACE, wait_until
from ports import free_port
from suite import HANG_SECONDS, ServerProcess, command, expect, expect_in
from wire import Connection

UNKNOWN_TOPIC_OR_PARTITION = 3


class Server:
    def __init__(self, folder):
        self.data = os.path.join(folder, 'server')
        self.address = f'127.0.0.1:{free_port("127.0.0.1")}'
        self.controller = f'127.0.0.2:{free_port("127.0.0.2")}'
        self.words = [MILLRACE, 'server', '--config', self.data + '.properties']
        self.process = None
        lines = (f'listeners=PLAINTEXT://{self.address},CONTROLLER://{self.controller}',
                 'controller.listener.names=CONTROLLER', f'log.dirs={self.data}', f'metadata.log.dir={self.data}',
                 'cluster.id=5L6g3nShT-eMCtK--X86sw==', 'http.port=0')
        # With a byte-order mark, blanks at the ends of the lines, and the line ends of Windows.
        with open(self.words[-1], 'w', encoding='utf-8-sig', newline='') as file:
            file.writelines(line + ' \t\r\n' for line in lines)

    def start(self):
        with open(self.data + '.log', 'a', encoding='utf-8') as log:
            self.process = ServerProcess(self.words, stdout=log, stderr=log)
        self.run('status', '--wait')

    def stop(self):
        if self.process is not None:
            self.process.terminate()
            self.process.wait(HANG_SECONDS)

    def run(self, *words, **options):
        return command([MILLRACE, '-b', self.address, '--timeout', str(HANG_SECONDS), *words], HANG_SECONDS, **options)


def blanks_in_files_are_dropped(server):
    server.start()
    expect('the metadata log in its place', True, os.path.isdir(os.path.join(server.data, 'controller')))
    with open(server.data + '.client', 'w', encoding='utf-8') as file:
        file.write('security.protocol=PLAINTEXT \n')
    server.run('topic', 'ls', '-X', f'@{server.data}.client')


def link_files_are_beside_the_configuration(server):
    expect_in('the settings', f'mirror.links.dir={os.path.dirname(server.data)}/links',
              command([*server.words, '--check-config'], HANG_SECONDS))


def a_client_gets_the_topic_that_it_creates(server):
    names = (f'new.{number}' for number in itertools.count())

    def ask(software, name):
        with Connection(server.address) as connection:
            connection.ask('ApiVersions', 3, client_software_name=software, client_software_version='1')
            connection.send('Metadata', 12, topics=[{'name': name}], allow_auto_topic_creation=True)
            connection.send('Metadata', 12, topics=[])
            first, second = connection.receive(), connection.receive()
        expect('topics in the second response', [], second['topics'])
        return first['topics'][0]

    for software in ('librdkafka', 'apache-kafka-java'):
        # The wait is bounded, so a stall of the machine makes an attempt fail.
        partitions = wait_until('a topic at once', HANG_SECONDS, lambda s=software: ask(s, next(names))['partitions'])
        expect('the leader', 1, partitions[0]['leader_id'])
    wait_until('the first topic', HANG_SECONDS, lambda: topics.ready(server.address, 'new.0', 1))
    wait_until('the refusal of a name that collides with it', HANG_SECONDS,
               lambda: ask('librdkafka', 'new_0')['error_code'] == UNKNOWN_TOPIC_OR_PARTITION)


def the_launcher_restores(server):
    backup = server.data + '.backup'
    server.run('topic', 'create', 'kept')
    server.run('produce', 'kept', input='record\n')
    server.run('quorum', 'backup', backup, '--controllers', server.controller)
    server.stop()
    for words, code in ((['--yes'], 2), (['--recover', '--restore', backup], 2), (['--restore', backup + 'x'], 1)):
        done = subprocess.run([*server.words, *words], capture_output=True, check=False, timeout=HANG_SECONDS)
        expect(f'exit code with {words}', code, done.returncode)
    expect_in('--recover', 'The metadata is unchanged', command([*server.words, '--recover'], HANG_SECONDS))
    expect_in('--recover --yes', 'Done', command([*server.words, '--recover', '--yes'], HANG_SECONDS))
    shutil.rmtree(os.path.join(server.data, 'controller'))
    expect_in('--restore --yes', 'Done', command([*server.words, '--restore', backup, '--yes'], HANG_SECONDS))
    server.start()
    expect('the records', 'record\n', server.run('consume', 'kept', '--exit'))
    expect_in('status through the node', 'retention and compaction are paused', server.run('status'))


def an_empty_cluster_does_not_replace_a_backup(server):
    backup = ['quorum', 'backup', server.data + '.backup', '--controllers', server.controller]
    server.run(*backup)
    server.stop()
    shutil.rmtree(server.data)
    server.start()
    done = subprocess.run([MILLRACE, *backup], capture_output=True, text=True, check=False, timeout=HANG_SECONDS)
    expect('exit code', 1, done.returncode)
    expect_in('the refusal', 'so it is not replaced', done.stderr)


def run(suite, folder):
    server = Server(folder)
    try:
        for test in (blanks_in_files_are_dropped, a_client_gets_the_topic_that_it_creates, the_launcher_restores,
                     an_empty_cluster_does_not_replace_a_backup, link_files_are_beside_the_configuration):
            suite.test('server_' + test.__name__, test, server)
    finally:
        server.stop()
